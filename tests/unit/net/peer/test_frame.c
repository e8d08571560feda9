/*
 * Tests of peer frames: valid frames round-trip, and corrupt or replayed ones are rejected.
 */
#include "net/peer/frame.h"

#include <errno.h>

#include "unit/unit.h"

/* The sender's and receiver's state for one direction. */
struct ends {
	struct frame_sequence to, from;
	struct buf bytes;
};

static void put(struct ends *e, uint8_t type, const char *text)
{
	struct span parts[2] = { span_of(text, strlen(text) / 2),
				 span_str(text + strlen(text) / 2) };

	frame_write(&e->to, &e->bytes, type, parts, 2);
	assert_int_equal(buf_error(&e->bytes), 0);
}

static void test_frame__frames_round_trip(void **state)
{
	struct ends e = { .bytes = BUF_INIT(1 << 20) };
	struct span rest;
	struct frame frame;

	(void)state;
	put(&e, 16, "one");
	put(&e, 255, "");
	rest = buf_span(&e.bytes);
	assert_int_equal(frame_read(&e.from, rest, &frame), FRAME_COMPLETE);
	assert_int_equal(frame.type, 16);
	assert_span(frame.payload, "one");
	rest = span_from(rest, frame.size);
	for (size_t size = 0; size < rest.len; size++)
		assert_int_equal(frame_read(&e.from, span_of(rest.data, size), &frame), FRAME_MORE);
	assert_int_equal(frame_read(&e.from, rest, &frame), FRAME_COMPLETE);
	assert_int_equal(frame.type, 255);
	assert_int_equal(frame.size, rest.len);
	buf_release(&e.bytes);
}

static void test_frame__a_flipped_bit_never_yields_a_valid_frame(void **state)
{
	struct ends e = { .bytes = BUF_INIT(1 << 20) };
	struct frame frame;

	(void)state;
	put(&e, 16, "text");
	for (size_t bit = 0; bit < e.bytes.size * 8; bit++) {
		e.from.number = 0;
		e.bytes.data[bit / 8] ^= (char)(1 << bit % 8);
		assert_int_not_equal(frame_read(&e.from, buf_span(&e.bytes), &frame),
				     FRAME_COMPLETE);
		e.bytes.data[bit / 8] ^= (char)(1 << bit % 8);
	}
	e.from.number = 0;
	assert_int_equal(frame_read(&e.from, buf_span(&e.bytes), &frame), FRAME_COMPLETE);
	buf_release(&e.bytes);
}

static void test_frame__a_replayed_or_skipped_frame_is_rejected(void **state)
{
	struct ends e = { .bytes = BUF_INIT(1 << 20) };
	struct frame frame;
	size_t first;

	(void)state;
	put(&e, 16, "a");
	first = e.bytes.size;
	put(&e, 16, "a");
	assert_int_equal(frame_read(&e.from, span_from(buf_span(&e.bytes), first), &frame),
			 FRAME_BAD);
	e.from.number = 0;
	assert_int_equal(frame_read(&e.from, buf_span(&e.bytes), &frame), FRAME_COMPLETE);
	assert_int_equal(frame_read(&e.from, buf_span(&e.bytes), &frame), FRAME_BAD);
	buf_release(&e.bytes);
}

static void test_frame__a_hello_round_trips_and_must_have_its_exact_size(void **state)
{
	struct frame_hello hello = { .version = FRAME_VERSION,
				     .cluster = 1,
				     .from = 2,
				     .to = 3,
				     .protocol = "sixteen bytes ok",
				     .incarnation = 6 };
	struct frame_hello back;
	uint8_t bytes[FRAME_HELLO_BYTES_MAX];
	size_t size = frame_hello_encode(&hello, bytes);

	(void)state;
	assert_int_equal(frame_hello_decode(&back, span_of(bytes, size)), 0);
	assert_string_equal(back.protocol, hello.protocol);
	assert_true(back.from == 2 && back.to == 3 && back.cluster == 1);
	assert_int_equal(back.incarnation, 6);
	assert_int_equal(frame_hello_decode(&back, span_of(bytes, size + 1)), -EBADMSG);
	assert_int_equal(frame_hello_decode(&back, span_of(bytes, size - 1)), -EBADMSG);
}
