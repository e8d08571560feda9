/*
 * Parses the URLs that need no libcurl, and formats their request headers. Private to
 * net/http/http_direct.
 */
#ifndef NET_HTTP_HTTP_TARGET_H
#define NET_HTTP_HTTP_TARGET_H

#include "base/buf.h"
#include "net/address.h"
#include "net/http/http_client.h"

struct http_target {
	struct address address;
	struct span host, path; /* views of the URL */
	bool is_tls;
};

/*
 * Parse a URL such as "http://127.0.0.1:2379/path" or "https://[::1]". Return false for a host
 * name, another scheme, or anything unusual.
 */
bool http_target_of(const char *url, struct http_target *out);

/* Replace the contents of head with the request line and the headers. */
void http_target_write(const struct http_target *to, const struct http_call *call,
		       struct buf *head);

#endif
