/*
 * Fuzzes the HTTP request parser. The first byte selects the chunk size and whether only the end of
 * a body is kept, and the rest is what a client sends. The requests must not depend on the chunk
 * size, and their parts must lie within the input.
 */
#include <string.h>

#include "base/buf.h"
#include "net/http/http_parse.h"

#include "fuzz/fuzz.h"

static void add_part(struct buf *found, const char *data, size_t size, struct http_part part)
{
	fuzz_require(part.from <= size && part.size <= size - part.from);
	buf_add(found, http_parse_span(data, part));
	buf_add_char(found, '\n');
}

/* Append a description of the parsed request to found. */
static void add_request(struct buf *found, const struct http_parse *p, const char *data,
			size_t size)
{
	fuzz_require(p->used > 0 && p->used <= size);
	add_part(found, data, size, p->method);
	add_part(found, data, size, p->path);
	add_part(found, data, size, p->query);
	add_part(found, data, size, p->authorization);
	add_part(found, data, size, p->origin);
	add_part(found, data, size, p->body);
	fuzz_require(p->header_lines.from + p->header_lines.size <= size);
	buf_add(found, http_parse_header(http_parse_span(data, p->header_lines), "host"));
	buf_addf(found, "%llu %d %d %d\n", (unsigned long long)p->timeout_ms, p->is_kept, p->is_old,
		 p->is_head);
}

static void start(struct http_parse *p, bool keeps_tail)
{
	http_parse_start(p);
	p->keeps_tail = keeps_tail;
	if (keeps_tail)
		p->body_bytes_max = 5;
}

/* Parse the input in chunks of step bytes, as if it arrived on a connection. */
static void parse_all(struct buf *found, const uint8_t *data, size_t size, size_t step,
		      bool keeps_tail)
{
	struct buf kept = BUF_INIT(1 << 20);
	struct http_parse p;
	enum http_parse_result result = HTTP_PARSE_MORE;

	start(&p, keeps_tail);
	while (size > 0 && result != HTTP_PARSE_BAD) {
		size_t piece = size < step ? size : step;

		buf_add(&kept, span_of(data, piece));
		data += piece;
		size -= piece;
		result = HTTP_PARSE_DONE;
		while (kept.size > 0 && result == HTTP_PARSE_DONE) {
			size_t left = kept.size;

			result = http_parse(&p, kept.data, &left);
			kept.size = left;
			if (result != HTTP_PARSE_DONE)
				break;
			add_request(found, &p, kept.data, kept.size);
			kept.size -= p.used;
			memmove(kept.data, kept.data + p.used, kept.size);
			start(&p, keeps_tail);
		}
	}
	if (result == HTTP_PARSE_BAD)
		buf_addf(found, "%u\n", p.status);
	buf_release(&kept);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf whole = BUF_INIT(1 << 22), pieces = BUF_INIT(1 << 22);

	if (size < 2 || size > 1 << 14)
		return 0;
	parse_all(&whole, data + 1, size - 1, size, data[0] >= 128);
	parse_all(&pieces, data + 1, size - 1, 1 + data[0] % 64, data[0] >= 128);
	fuzz_require(buf_error(&whole) == 0);
	fuzz_require(span_equal(buf_span(&whole), buf_span(&pieces)));
	buf_release(&whole);
	buf_release(&pieces);
	return 0;
}
