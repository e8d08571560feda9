/*
 * Tests of the heartbeat wire format: round trips, authentication and replay detection.
 */
#include "codec/protocol/heartbeat.h"

#include <errno.h>

#include "codec/hex.h"
#include "unit/unit.h"

static const struct heartbeat beat = {
	.type = HEARTBEAT_BEAT,
	.incarnation = 0x1112131415161718,
	.number = 7,
	.sent_us = 0x2122232425262728,
	.interval_us = 500000,
	.name = { "web1", 4 },
};

static void test_heartbeat__the_version_2_encoding_is_stable(void **state)
{
	uint8_t frame[HEARTBEAT_BYTES_MAX];
	char digits[2 * HEARTBEAT_BYTES_MAX];
	size_t size = heartbeat_sign(&beat, NULL, frame);

	(void)state;
	hex_encode(span_of(frame, size), digits);
	assert_int_equal(size, 72);
	assert_span(span_of(digits, 16), "4842020100000000");
	assert_span(span_of(digits + 32, 80), "1112131415161718"
					      "0000000000000007"
					      "2122232425262728"
					      "0007a120"
					      "0000"
					      "0008"
					      "0001000477656231");
}

static void test_heartbeat__a_signed_heartbeat_round_trips(void **state)
{
	struct hmac *key = hmac_new(SPAN_LITERAL("a key of sixteen"));
	struct heartbeat sent = beat, got;
	uint8_t frame[HEARTBEAT_BYTES_MAX];
	size_t size;

	(void)state;
	sent.type = HEARTBEAT_EXIT;
	sent.status = 3;
	size = heartbeat_sign(&sent, key, frame);
	assert_int_equal(heartbeat_size(span_of(frame, HEARTBEAT_HEAD_BYTES)), size);
	assert_int_equal(heartbeat_read(&got, span_of(frame, size)), 0);
	assert_true(heartbeat_verify(key, span_of(frame, size)));
	assert_int_equal(got.type, HEARTBEAT_EXIT);
	assert_int_equal(got.status, 3);
	assert_int_equal(got.incarnation, sent.incarnation);
	assert_int_equal(got.number, 7);
	assert_int_equal(got.sent_us, sent.sent_us);
	assert_int_equal(got.interval_us, 500000);
	assert_span(got.name, "web1");
	hmac_free(key);
}

static void test_heartbeat__corrupt_and_truncated_frames_are_rejected(void **state)
{
	struct hmac *key = hmac_new(SPAN_LITERAL("a key of sixteen"));
	uint8_t frame[HEARTBEAT_BYTES_MAX];
	size_t size = heartbeat_sign(&beat, key, frame);
	struct heartbeat got;

	(void)state;
	for (size_t bit = 0; bit < 8 * size; bit++) {
		struct span bytes = span_of(frame, size);

		frame[bit / 8] ^= (uint8_t)(1U << bit % 8);
		assert_false(heartbeat_read(&got, bytes) == 0 && heartbeat_verify(key, bytes));
		frame[bit / 8] ^= (uint8_t)(1U << bit % 8);
	}
	for (size_t cut = 0; cut < size; cut++)
		assert_int_equal(heartbeat_read(&got, span_of(frame, cut)), -EBADMSG);
	hmac_free(key);
}

static void test_heartbeat__a_sender_key_is_valid_only_for_its_name(void **state)
{
	struct hmac *master = hmac_new(SPAN_LITERAL("a key of sixteen")), *own;
	uint8_t web1[HMAC_BYTES], web2[HMAC_BYTES], read[HMAC_BYTES], frame[HEARTBEAT_BYTES_MAX];
	char text[HEARTBEAT_KEY_TEXT_BYTES];
	struct span name;
	size_t size;

	(void)state;
	heartbeat_key(master, SPAN_LITERAL("web1"), web1);
	heartbeat_key(master, SPAN_LITERAL("web2"), web2);
	size = heartbeat_key_write(SPAN_LITERAL("web1"), web1, text);
	assert_true(heartbeat_key_read(span_of(text, size), &name, read));
	assert_span(name, "web1");
	assert_memory_equal(read, web1, HMAC_BYTES);
	assert_false(heartbeat_key_read(span_of(text, size - 1), &name, read));

	own = hmac_new(span_of(web2, HMAC_BYTES));
	size = heartbeat_sign(&beat, own, frame);
	assert_true(heartbeat_verify(own, span_of(frame, size)));
	hmac_set_key(own, span_of(web1, HMAC_BYTES));
	assert_false(heartbeat_verify(own, span_of(frame, size)));
	assert_false(heartbeat_verify(NULL, span_of(frame, size)));
	hmac_free(own);
	hmac_free(master);
}

static void test_heartbeat__the_replay_window_accepts_each_number_once(void **state)
{
	struct heartbeat_window w = { .highest = 0 };
	uint64_t random = unit_seed(1), number;
	bool was_seen[2000] = { false };

	(void)state;
	for (int i = 0; i < 20000; i++) {
		number = 1 + (uint64_t)i / 11 + unit_below(&random, 100);
		if (heartbeat_window_add(&w, number)) {
			assert_false(was_seen[number]);
			was_seen[number] = true;
		} else {
			assert_true(was_seen[number] || w.highest - number >= 64);
		}
	}
}

static void test_heartbeat__names_are_short_and_contain_no_whitespace(void **state)
{
	char longest[HEARTBEAT_NAME_BYTES + 1];

	(void)state;
	memset(longest, 'x', sizeof(longest));
	assert_true(heartbeat_name_is_valid(span_of(longest, HEARTBEAT_NAME_BYTES)));
	assert_false(heartbeat_name_is_valid(span_of(longest, HEARTBEAT_NAME_BYTES + 1)));
	assert_false(heartbeat_name_is_valid(SPAN_LITERAL("")));
	assert_false(heartbeat_name_is_valid(SPAN_LITERAL("two words")));
	assert_false(heartbeat_name_is_valid(SPAN_LITERAL("line\n")));
}
