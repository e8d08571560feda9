/*
 * Fuzzes the reader of Redis replies. Its replies must be no larger than its input, and must not
 * depend on how the input is divided.
 */
#include <errno.h>

#include "client/redis/resp.h"

#include "fuzz/fuzz.h"

/* Read input in pieces of `step` bytes, and append the replies and the final result to log. */
static void read_all(struct span input, size_t step, struct buf *log)
{
	struct resp_reply reply = { .type = RESP_NULL };
	struct resp_reader *reader = resp_reader_new();
	int r = -EAGAIN;

	resp_reader_allow(reader, input.len);
	for (size_t at = 0; at < input.len && r == -EAGAIN; at += step) {
		resp_reader_feed(reader, span_of(input.data + at,
						 input.len - at < step ? input.len - at : step));
		while ((r = resp_reader_next(reader, &reply)) == 0) {
			fuzz_require(reply.count + reply.text.len < input.len);
			fuzz_require(reply.count == 0 || reply.type == RESP_ARRAY);
			buf_addf(log, "%d %zu", (int)reply.type, reply.count);
			resp_add_argument(log, reply.text);
			for (size_t i = 0; i < reply.count; i++)
				resp_add_argument(log, reply.items[i]);
		}
	}
	fuzz_require(r == -EAGAIN || r == -EBADMSG || r == -EMSGSIZE);
	buf_addf(log, "%d", r);
	resp_reply_release(&reply);
	resp_reader_free(reader);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf whole = BUF_INIT(64 << 20), pieces = BUF_INIT(64 << 20);

	read_all(span_of(data, size), size, &whole);
	read_all(span_of(data, size), 1 + size / 64, &pieces);
	fuzz_require(span_equal(buf_span(&whole), buf_span(&pieces)));
	buf_release(&whole);
	buf_release(&pieces);
	return 0;
}
