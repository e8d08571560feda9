/*
 * Fuzzes the HTTP response parser. The first byte selects the chunk size, and the rest is what a
 * server sends before it closes the connection. The body and the amount of
 * unconsumed input must not depend on the chunk size.
 */
#include "base/buf.h"
#include "net/http/http_response.h"

#include "fuzz/fuzz.h"

static bool collect(void *arg, struct span piece)
{
	fuzz_require(piece.len > 0);
	buf_add(arg, piece);
	return true;
}

static void read_all(struct buf *found, struct span rest, size_t step)
{
	enum http_parse_result result = HTTP_PARSE_MORE;
	struct http_response r;
	struct span piece;

	http_response_start(&r);
	do {
		piece = span_of(rest.data, rest.len < step ? rest.len : step);
		rest = span_from(rest, piece.len);
		result = http_response(&r, &piece, collect, found);
		fuzz_require(result != HTTP_PARSE_MORE || piece.len == 0);
	} while (result == HTTP_PARSE_MORE && rest.len > 0);
	if (result == HTTP_PARSE_MORE)
		result = http_response(&r, &piece, collect, found);
	if (result != HTTP_PARSE_DONE)
		piece = rest = span_of("", 0); /* the position after an error is unspecified */
	buf_addf(found, "\n%d %u %d %zu\n", (int)result, r.status, r.is_kept, piece.len + rest.len);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf whole = BUF_INIT(1 << 16), pieces = BUF_INIT(1 << 16);

	if (size < 2 || size > 1 << 14)
		return 0;
	read_all(&whole, span_of(data + 1, size - 1), size);
	read_all(&pieces, span_of(data + 1, size - 1), 1 + data[0] % 64);
	fuzz_require(buf_error(&whole) == 0);
	fuzz_require(span_equal(buf_span(&whole), buf_span(&pieces)));
	buf_release(&whole);
	buf_release(&pieces);
	return 0;
}
