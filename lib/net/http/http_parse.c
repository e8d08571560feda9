/*
 * Parses HTTP/1.x requests incrementally, with llhttp or http-parser.
 *
 * The parts of a request are recorded as offsets instead of pointers, so the caller's buffer may
 * move while the request arrives in pieces. A request that arrives in one read is never copied.
 */
#include "net/http/http_parse.h"

#include "base/array.h"
#include "base/assert.h"
#include "base/num.h"
#include "base/url.h"
#include "net/http/http_library.h"
#include "net/limit.h"

#include "base/banned.h"

enum {
	BEFORE_BODY_BYTES_MAX = LIMIT_HTTP_HEAD_BYTES + (128 << 10)
};

static_assert(sizeof(http_parser) <= sizeof(((struct http_parse *)0)->parser),
	      "the parser state fits");

static http_parser *parser_of(struct http_parse *p)
{
	return (http_parser *)(void *)p->parser;
}

/* Extend a part by the next fragment. Fragments are contiguous, except in a chunked body. */
static void extend(struct http_parse *p, struct http_part *part, const char *at, size_t size)
{
	uint32_t from = (uint32_t)(at - p->data);

	if (part->size == 0)
		part->from = from;
	part->size = from + (uint32_t)size - part->from;
}

static int on_url(http_parser *parser, const char *at, size_t size)
{
	struct http_parse *p = parser->data;

	extend(p, &p->url, at, size);
	return 0;
}

uint64_t http_parse_timeout(struct span text)
{
	static const struct {
		char unit;
		uint64_t times, per; /* one unit is times/per milliseconds */
	} units[] = { { 'H', 3600000, 1 }, { 'M', 60000, 1 }, { 'S', 1000, 1 },
		      { 'm', 1, 1 },       { 'u', 1, 1000 },  { 'n', 1, 1000000 } };
	size_t suffix_len = text.len > 0 ? 1 : 0;
	struct span digits = { .data = text.data, .len = text.len - suffix_len };
	uint64_t count;

	/* gRPC allows at most eight digits, so the product cannot overflow. */
	if (num_parse(digits, 0, 99999999, &count) < 0)
		return 0;
	/* With the extra millisecond, the division cannot shorten a timeout or make it 0. */
	for (size_t i = 0; i < ARRAY_COUNT(units); i++)
		if (text.data[text.len - 1] == units[i].unit)
			return count * units[i].times / units[i].per + 1;
	return 0;
}

/* Process a complete header. */
static void end_header(struct http_parse *p)
{
	struct span name = http_parse_span(p->data, p->name);
	struct span value = http_parse_span(p->data, p->value);

	if (span_case_equal(name, SPAN_LITERAL("authorization")))
		p->authorization = p->value;
	else if (span_case_equal(name, SPAN_LITERAL("origin")))
		p->origin = p->value;
	else if (span_case_equal(name, SPAN_LITERAL("grpc-timeout")))
		p->timeout_ms = http_parse_timeout(value);
	else if (span_case_equal(name, SPAN_LITERAL("grpc-metadata-hasleader")) ||
		 span_case_equal(name, SPAN_LITERAL("hasleader")))
		p->requires_leader = span_case_equal(value, SPAN_LITERAL("true"));
	else if (span_case_equal(name, SPAN_LITERAL("expect")))
		p->wants_continue = span_case_equal(value, SPAN_LITERAL("100-continue"));
	p->name = p->value = (struct http_part){ .size = 0 };
	p->is_value = false;
}

static int on_name(http_parser *parser, const char *at, size_t size)
{
	struct http_parse *p = parser->data;

	if (p->has_head)
		return 0; /* trailers are ignored */
	if (p->is_value)
		end_header(p);
	/* http-parser allows this, but a proxy might read another header (RFC 9112, 5.1). */
	if (memchr(at, ' ', size) != NULL)
		return -1;
	extend(p, &p->name, at, size);
	extend(p, &p->header_lines, at, size);
	return 0;
}

static int on_value(http_parser *parser, const char *at, size_t size)
{
	struct http_parse *p = parser->data;

	if (p->has_head)
		return 0;
	p->is_value = true;
	extend(p, &p->value, at, size);
	extend(p, &p->header_lines, at, size);
	return 0;
}

/*
 * Extract the path and the query from "/path?query" or the absolute form "http://host/path?query".
 */
static void cut_url(struct http_parse *p)
{
	struct span url = http_parse_span(p->data, p->url), rest = url_after_scheme(url);
	size_t at = 0, end;

	if (rest.len < url.len)
		at = (size_t)(url_split(url).path.data - url.data);
	rest = span_from(url, at);
	end = span_find(rest, '?');
	p->path = (struct http_part){ p->url.from + (uint32_t)at, (uint32_t)end };
	rest = span_from(rest, end + 1);
	p->query = (struct http_part){ p->url.from + (uint32_t)(url.len - rest.len),
				       (uint32_t)rest.len };
}

/* Locate the method, which is the first word after any empty lines. */
static void find_method(struct http_parse *p)
{
	while (p->data[p->method.from] == '\r' || p->data[p->method.from] == '\n')
		p->method.from++;
	p->method.size = (uint32_t)strlen(http_library_method(parser_of(p)));
}

/*
 * Finish the request line and the headers, for the parser. Return 0, or -1 after setting p->status
 * if the request must be refused.
 */
static int on_head(http_parser *parser)
{
	struct http_parse *p = parser->data;

	if (p->is_value)
		end_header(p); /* the last one is still pending */
	cut_url(p);
	find_method(p);
	p->has_head = p->is_head_new = true;
	parser->upgrade = 0; /* protocol upgrades are ignored */
	if (parser->method == HTTP_CONNECT)
		p->status = 400; /* it asks for a tunnel, which this server does not provide */
	/*
	 * Refuse a body whose stated length is too large (UINT64_MAX: none is stated), unless the
	 * caller keeps only the end of the body.
	 */
	if (!p->keeps_tail && parser->content_length != UINT64_MAX &&
	    parser->content_length > p->body_bytes_max)
		p->status = 413;
	return p->status == 0 ? 0 : -1;
}

/*
 * Append a piece to the body, for the parser. The piece is moved within the caller's buffer, over
 * any chunk framing. Beyond body_bytes_max, fail with status 413 or, with keeps_tail, drop the
 * oldest bytes.
 */
static int on_body(http_parser *parser, const char *at, size_t size)
{
	struct http_parse *p = parser->data;
	/* Only bytes that the parser has already passed are overwritten, so compacting is safe. */
	char *data = (char *)(uintptr_t)p->data;

	if (p->body.size == 0)
		p->body.from = (uint32_t)(at - p->data);
	if (size > p->body_bytes_max - p->body.size) {
		size_t piece_tail_size = size < p->body_bytes_max ? size : p->body_bytes_max;
		size_t old_tail_size = p->body_bytes_max - piece_tail_size;

		if (!p->keeps_tail) {
			p->status = 413;
			return -1;
		}
		/* Keep only the ends of the earlier body and of this piece. */
		memmove(data + p->body.from, data + p->body.from + p->body.size - old_tail_size,
			old_tail_size);
		p->body.size = (uint32_t)old_tail_size;
		at += size - piece_tail_size;
		size = piece_tail_size;
	}
	memmove(data + p->body.from + p->body.size, at, size);
	p->body.size += (uint32_t)size;
	return 0;
}

static int on_end(http_parser *parser)
{
	struct http_parse *p = parser->data;

	p->is_kept = http_library_keeps_alive(parser);
	p->is_old = parser->http_major < 1 || (parser->http_major == 1 && parser->http_minor == 0);
	p->is_head = parser->method == HTTP_HEAD;
	return http_library_pause(parser); /* what follows is the next request */
}

static const http_parser_settings settings = { .on_url = on_url,
					       .on_header_field = on_name,
					       .on_header_value = on_value,
					       .on_headers_complete = on_head,
					       .on_body = on_body,
					       .on_message_complete = on_end };

void http_parse_start(struct http_parse *p)
{
	*p = (struct http_parse){ .used = 0 };
	http_library_start(parser_of(p), false, &settings);
	p->body_bytes_max = LIMIT_HTTP_BODY_BYTES;
}

/* Return the number of bytes that precede the body, or all that were parsed if it has not begun. */
static size_t bytes_before_body(const struct http_parse *p)
{
	return p->body.size == 0 ? p->used : p->body.from;
}

enum http_parse_result http_parse(struct http_parse *p, char *data, size_t *size)
{
	struct span new_bytes = span_of(data + p->given, *size - p->given);
	http_parser *parser = parser_of(p);
	enum http_parse_result result;

	if (new_bytes.len == 0)
		return HTTP_PARSE_MORE; /* empty input would signal the end of the connection */
	parser->data = p;
	p->data = data;
	result = http_library_run(parser, &settings, &new_bytes);
	p->used = *size - new_bytes.len;
	if (result == HTTP_PARSE_DONE)
		return HTTP_PARSE_DONE;
	if (!p->has_head && p->used > LIMIT_HTTP_HEAD_BYTES)
		p->status = 431; /* Request Header Fields Too Large */
	/* Limit the chunk framing before the body's first byte, because llhttp does not. */
	if (p->status == 0 && bytes_before_body(p) > BEFORE_BODY_BYTES_MAX)
		p->status = 400;
	if (result != HTTP_PARSE_MORE || p->status != 0) {
		p->status = p->status == 0 ? 400 : p->status; /* 400: a plain syntax error */
		return HTTP_PARSE_BAD;
	}
	assert(new_bytes.len == 0);
	/* on_body has compacted the body, so whatever follows it is used-up chunk framing. */
	if (p->body.size > 0)
		*size = p->body.from + p->body.size;
	p->given = *size; /* the next call continues here */
	return HTTP_PARSE_MORE;
}

struct span http_parse_header(struct span header_lines, const char *name)
{
	struct span line;

	while (span_cut(&header_lines, '\n', &line)) {
		size_t colon = span_find(line, ':');

		if (colon < line.len && span_case_equal(span_of(line.data, colon), span_str(name)))
			return span_trim(span_from(line, colon + 1));
	}
	return SPAN_LITERAL("");
}
