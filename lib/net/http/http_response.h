/*
 * Answers of HTTP/1.x out of a stream of bytes, in whatever pieces they come. Nothing is kept: the
 * body is handed over as it comes. What servers say ahead of the answer (100 Continue) is passed
 * over.
 *
 *	http_response_start(&r);
 *	do
 *		bytes = ...what has come; nothing where the connection has ended...
 *	while (http_response(&r, &bytes, take, arg) == HTTP_PARSE_MORE && bytes.len > 0);
 */
#ifndef NET_HTTP_HTTP_RESPONSE_H
#define NET_HTTP_HTTP_RESPONSE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "net/http/http_parse.h"

/* A piece of the body, never empty; false ends the reading with HTTP_PARSE_BAD. */
typedef bool http_response_fn(void *arg, struct span piece);

struct http_response {
	unsigned status; /* 0 until it is known */
	bool is_kept; /* after HTTP_PARSE_DONE: the connection lives on */
	/* private */
	uint64_t parser[14];
	size_t head_size; /* while the head is not whole */
	http_response_fn *take;
	void *arg;
};

void http_response_start(struct http_response *r);

/*
 * Goes on with *bytes and leaves in it what stands behind the answer. Some answers are done when
 * the connection has ended: no bytes say that.
 */
enum http_parse_result http_response(struct http_response *r, struct span *bytes,
				     http_response_fn *take, void *arg);

#endif
