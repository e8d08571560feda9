/*
 * The parser library removes the framing from the body.
 */
#include "net/http/http_response.h"

#include <string.h>
#include <strings.h>

#include "base/assert.h"
#include "net/http/http_library.h"
#include "net/limit.h"

#include "base/banned.h"

static_assert(sizeof(http_parser) <= sizeof(((struct http_response *)0)->parser),
	      "the parser state fits");

static http_parser *parser_of(struct http_response *r)
{
	return (http_parser *)(void *)r->parser;
}

enum {
	RETRY_AFTER_S_MAX = 100000000
};

/* Names and values may arrive in several pieces. */
static int on_name(http_parser *parser, const char *at, size_t size)
{
	struct http_response *r = parser->data;

	for (size_t i = 0; i < size && r->name_size + i < sizeof(r->name); i++)
		r->name[r->name_size + i] = at[i];
	r->name_size += size;
	return 0;
}

static bool has_name(const struct http_response *r, const char *name)
{
	return r->status == 0 && r->name_size == strlen(name) &&
	       strncasecmp(r->name, name, r->name_size) == 0;
}

static void add_retry_after(struct http_response *r, struct span piece)
{
	for (size_t i = 0; i < piece.len && r->is_retry_after; i++) {
		char c = piece.data[i];

		r->is_retry_after = c >= '0' && c <= '9';
		if (!r->is_retry_after && c != ' ')
			r->retry_after_s = 0;
		else if (r->is_retry_after && r->retry_after_s < RETRY_AFTER_S_MAX)
			r->retry_after_s = 10 * r->retry_after_s + (uint32_t)(c - '0');
	}
}

static int on_value(http_parser *parser, const char *at, size_t size)
{
	struct http_response *r = parser->data;

	if (r->name_size > 0) {
		r->is_location = r->location != NULL && has_name(r, "location");
		if (r->is_location)
			buf_reset(r->location);
		r->is_retry_after = has_name(r, "retry-after");
		if (r->is_retry_after)
			r->retry_after_s = 0;
		r->name_size = 0;
	}
	if (r->is_location)
		buf_add(r->location, span_of(at, size));
	add_retry_after(r, span_of(at, size));
	return 0;
}

static int on_head(http_parser *parser)
{
	struct http_response *r = parser->data;

	if (parser->status_code == HTTP_STATUS_SWITCHING_PROTOCOLS)
		return -1; /* no upgrade was requested */
	if (parser->status_code >= HTTP_STATUS_OK)
		r->status = parser->status_code;
	return r->is_head ? 1 : 0; /* 1 tells the library that no body follows */
}

static int on_body(http_parser *parser, const char *at, size_t size)
{
	struct http_response *r = parser->data;

	return r->take(r->arg, span_of(at, size)) ? 0 : -1;
}

static int on_end(http_parser *parser)
{
	struct http_response *r = parser->data;

	if (r->status == 0)
		return 0; /* an interim response */
	r->is_kept = http_should_keep_alive(parser) != 0;
	return http_library_pause(parser);
}

static const http_parser_settings settings = { .on_header_field = on_name,
					       .on_header_value = on_value,
					       .on_headers_complete = on_head,
					       .on_body = on_body,
					       .on_message_complete = on_end };

void http_response_start(struct http_response *r)
{
	*r = (struct http_response){ .status = 0 };
	http_library_start(parser_of(r), true, &settings);
}

enum http_parse_result http_response(struct http_response *r, struct span *bytes,
				     http_response_fn *take, void *arg)
{
	size_t given = bytes->len;
	enum http_parse_result result;

	parser_of(r)->data = r;
	r->take = take;
	r->arg = arg;
	result = http_library_run(parser_of(r), &settings, bytes);
	if (r->status == 0)
		r->head_size += given - bytes->len;
	return r->head_size > LIMIT_HTTP_HEAD_BYTES ? HTTP_PARSE_BAD : result;
}
