/*
 * An incremental parser for HTTP/1.x responses. It buffers nothing: the body is passed to a
 * callback as it arrives. Interim responses, such as 100 Continue, are skipped.
 *
 *	http_response_start(&r);
 *	do {
 *		bytes = ...the received bytes...
 *		is_eof = bytes.len == 0;
 *	} while (http_response(&r, &bytes, take, arg) == HTTP_PARSE_MORE && !is_eof);
 */
#ifndef NET_HTTP_HTTP_RESPONSE_H
#define NET_HTTP_HTTP_RESPONSE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/span.h"
#include "net/http/http_parse.h"

/* Receive a nonempty piece of the body. Return false to stop with HTTP_PARSE_BAD. */
typedef bool http_response_fn(void *arg, struct span piece);

struct http_response {
	unsigned status; /* 0 until it is known */
	bool is_kept; /* after HTTP_PARSE_DONE: the connection is persistent */
	uint32_t retry_after_s; /* Retry-After; 0 if it is absent or is a date */
	/* The caller may set these two after http_response_start. */
	bool is_head; /* the request was HEAD, so the response has no body */
	struct buf *location; /* receives the value of the last Location header; may be NULL */
	/* private */
	uint64_t parser[14];
	size_t head_size; /* header bytes seen so far */
	size_t name_size; /* bytes seen so far of the current header's name */
	char name[sizeof("retry-after")]; /* the start of that name */
	bool is_retry_after; /* the current value belongs to Retry-After, and is a number so far */
	bool is_location; /* the current value belongs to a Location header */
	http_response_fn *take;
	void *arg;
};

/* Reset the parser. Call it before each response. */
void http_response_start(struct http_response *r);

/*
 * Parse *bytes, and leave in it whatever follows the response. Pass an empty span at the end of the
 * connection, which is how some responses are terminated. Return HTTP_PARSE_DONE once the response
 * is complete, HTTP_PARSE_BAD if it is invalid, and otherwise HTTP_PARSE_MORE.
 */
enum http_parse_result http_response(struct http_response *r, struct span *bytes,
				     http_response_fn *take, void *arg);

#endif
