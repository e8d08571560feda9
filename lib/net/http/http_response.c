/*
 * Parses HTTP/1.x responses incrementally, and passes each body to a callback.
 *
 * The parser library removes the framing from the body.
 */
#include "net/http/http_response.h"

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

/* Pass part of a header to the limit, restoring the colon or newline that the parser removed. */
static int add_field(struct http_response *r, bool is_value, struct span text)
{
	if (is_value != r->is_in_value &&
	    !response_limit_add_fields(&r->limit, span_str(is_value ? ":" : "\n")))
		return -1;
	r->is_in_value = is_value;
	return response_limit_add_fields(&r->limit, text) ? 0 : -1;
}

static int on_name(http_parser *parser, const char *at, size_t size)
{
	return add_field(parser->data, false, span_of(at, size));
}

static int on_value(http_parser *parser, const char *at, size_t size)
{
	return add_field(parser->data, true, span_of(at, size));
}

static int on_head(http_parser *parser)
{
	struct http_response *r = parser->data;

	if (parser->status_code == HTTP_STATUS_SWITCHING_PROTOCOLS)
		return -1; /* no upgrade was requested */
	if (!response_limit_end_head(&r->limit, parser->status_code))
		return -1;
	if (parser->status_code >= HTTP_STATUS_OK)
		r->status = parser->status_code;
	return 0;
}

static int on_body(http_parser *parser, const char *at, size_t size)
{
	struct http_response *r = parser->data;

	r->limit.body_bytes += size;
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
	if (!response_limit_add_received(&r->limit, given - bytes->len))
		return HTTP_PARSE_BAD;
	if (r->status == 0)
		r->head_size += given - bytes->len;
	return r->head_size > LIMIT_HTTP_HEAD_BYTES ? HTTP_PARSE_BAD : result;
}
