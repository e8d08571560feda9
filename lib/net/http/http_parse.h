/*
 * Requests of HTTP/1.x out of a stream of bytes. The caller keeps the bytes of one request in one
 * piece, from its first one on, and gives them as they come:
 *
 *	http_parse_start(&p);
 *	...more bytes lie behind those that were given...
 *	switch (http_parse(&p, data, &size)) {
 *	case HTTP_PARSE_MORE:                         // keep data[0..size), call again with more
 *	case HTTP_PARSE_DONE:                         // p.used bytes were the request
 *		answer(http_parse_span(data, p.path), http_parse_span(data, p.body));
 *
 * Chunked bodies are put together in place. The bytes may move between calls. Caps:
 * LIMIT_HTTP_HEAD_BYTES, LIMIT_HTTP_BODY_BYTES.
 */
#ifndef NET_HTTP_HTTP_PARSE_H
#define NET_HTTP_HTTP_PARSE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"

enum http_parse_result {
	HTTP_PARSE_MORE,
	HTTP_PARSE_DONE,
	HTTP_PARSE_BAD, /* `status` says why; nothing behind it can be understood */
};

/* Bytes of the request, counted from its first. */
struct http_part {
	uint32_t from, size;
};

struct http_parse {
	/* valid after HTTP_PARSE_DONE */
	struct http_part method, path, query, authorization, origin, idempotency_key, body;
	uint64_t timeout_ms; /* of Grpc-Timeout; 0: none */
	bool requires_leader; /* Grpc-Metadata-Hasleader: true */
	size_t used; /* bytes of this request; the next one starts behind them */
	bool is_kept; /* the connection lives on */
	bool is_old; /* HTTP/1.0: no chunks in the answer */
	bool is_head; /* HEAD: the answer has no body */
	unsigned status; /* after HTTP_PARSE_BAD: 400, 413 or 431 */
	/* valid after HTTP_PARSE_MORE */
	bool wants_continue; /* "100 Continue" is waited for; the caller resets it */
	/* private */
	uint64_t parser[14];
	const char *data;
	size_t given;
	struct http_part name, value, url;
	bool has_head, is_value;
};

/* Before the first byte of each request. */
void http_parse_start(struct http_parse *p);

/*
 * Goes on with the bytes behind those of earlier calls. With HTTP_PARSE_MORE *size may shrink: the
 * frames between pieces of the body are no longer there.
 */
enum http_parse_result http_parse(struct http_parse *p, char *data, size_t *size);

static inline struct span http_parse_span(const char *data, struct http_part part)
{
	return span_of(data + part.from, part.size);
}

#endif
