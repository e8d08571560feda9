/*
 * Where a request goes that needs no libcurl, and the head that it has: private to
 * net/http/http_direct.
 */
#ifndef NET_HTTP_HTTP_TARGET_H
#define NET_HTTP_HTTP_TARGET_H

#include "base/buf.h"
#include "net/address.h"
#include "net/http/http_client.h"

struct http_target {
	struct address address;
	struct span host, path; /* parts of the URL */
};

/* "http://127.0.0.1:2379/path"; false for servers with names, and for all that is odd. */
bool http_target_of(const char *url, struct http_target *out);

void http_target_write(const struct http_target *to, const struct http_call *call,
		       struct buf *head);

#endif
