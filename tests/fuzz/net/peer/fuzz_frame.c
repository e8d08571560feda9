/*
 * Fuzzes peer frame decoding. The input is what another member sends. An accepted frame or hello
 * must encode to the same bytes. The input is also round-tripped as a payload.
 */
#include <string.h>

#include "net/peer/frame.h"

#include "fuzz/fuzz.h"

static void check_hello(struct span bytes)
{
	uint8_t again[FRAME_HELLO_BYTES_MAX];
	struct frame_hello hello;

	if (frame_hello_decode(&hello, bytes) < 0 || hello.version != FRAME_VERSION)
		return;
	if (strlen(hello.protocol) + 50 != bytes.len)
		return; /* the protocol name was truncated at a NUL */
	fuzz_require(span_equal(span_of(again, frame_hello_encode(&hello, again)), bytes));
}

static void check_frames(struct span bytes)
{
	struct frame_sequence from = { .number = 0 }, to = { .number = 0 };
	struct buf again = BUF_INIT(1 << 20);
	struct frame frame;

	while (frame_read(&from, bytes, &frame) == FRAME_COMPLETE) {
		fuzz_require(frame.size <= bytes.len);
		buf_reset(&again);
		frame_write(&to, &again, frame.type, &frame.payload, 1);
		fuzz_require(span_equal(buf_span(&again), span_of(bytes.data, frame.size)));
		check_hello(frame.payload);
		bytes = span_from(bytes, frame.size);
	}
	buf_release(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct frame_sequence to = { .number = 0 };
	struct buf sent = BUF_INIT(1 << 20);
	struct span bytes = span_of(data, size);

	if (size > 1 << 16)
		return 0;
	check_frames(bytes);
	check_hello(bytes);
	frame_write(&to, &sent, FRAME_HELLO, &bytes, 1);
	check_frames(buf_span(&sent));
	buf_release(&sent);
	return 0;
}
