/*
 * Parses the URL of an HTTP request to a store, and formats the request line and headers. Private
 * to net/http/http_client.
 */
#ifndef NET_HTTP_HTTP_TARGET_H
#define NET_HTTP_HTTP_TARGET_H

#include "base/buf.h"
#include "base/url.h"
#include "net/http/http_client.h"

struct http_target {
	char server[URL_HOST_BYTES_MAX + sizeof("[]:65535:443")]; /* HOST:PORT */
	struct span host, path; /* views of the URL */
	bool is_tls;
};

/* Parse a URL such as "http://db1:2379/path" or "https://[::1]". Return false if it is unusual. */
bool http_target_of(const char *url, struct http_target *out);

/* Replace the contents of head with the request line and the headers. */
void http_target_write(const struct http_target *to, const struct http_call *call,
		       struct buf *head);

#endif
