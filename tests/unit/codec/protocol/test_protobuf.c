/*
 * Tests of the protobuf decoder's limits, and of encoding.
 */
#include "codec/protocol/protobuf.h"

#include <errno.h>

#include "unit/unit.h"

enum {
	INPUT_BYTES = 1 << 21
};

static int try_read(const ProtobufCMessageDescriptor *type, struct span bytes)
{
	struct arena arena = ARENA_INIT;
	ProtobufCMessage *message;
	int r = protobuf_read(type, bytes, &arena, &message, NULL);

	arena_release(&arena);
	return r;
}

static int try_repeated(const ProtobufCMessageDescriptor *type, struct span field, size_t count)
{
	struct buf input = BUF_INIT(INPUT_BYTES);
	int r;

	for (size_t i = 0; i < count; i++)
		buf_add(&input, field);
	assert_int_equal(buf_error(&input), 0);
	r = try_read(type, buf_span(&input));
	buf_release(&input);
	return r;
}

/* Decode a transaction that has `levels` others nested in it. Lengths are padded to three bytes. */
static int try_nested(size_t levels)
{
	struct buf input = BUF_INIT(INPUT_BYTES);
	int r;

	for (size_t left = 2 * levels; left > 0; left--) {
		size_t size = (left - 1) * 4;

		buf_add_char(&input, left % 2 == 0 ? '\x12' : '\x22');
		buf_add_char(&input, (char)(size | 0x80));
		buf_add_char(&input, (char)(size >> 7 | 0x80));
		buf_add_char(&input, (char)(size >> 14));
	}
	r = try_read(&api__txn_request__descriptor, buf_span(&input));
	buf_release(&input);
	return r;
}

static void test_protobuf__a_message_is_decoded_and_encoded(void **state)
{
	struct span bytes = SPAN_LITERAL("\x0a\x01k\x12\x02v\0\x18\xac\x02\x20\x01");
	struct buf out = BUF_INIT(64), small = BUF_INIT(4);
	struct arena arena = ARENA_INIT;
	const Api__PutRequest *put;
	ProtobufCMessage *message;

	(void)state;
	assert_int_equal(
		protobuf_read(&api__put_request__descriptor, bytes, &arena, &message, NULL), 0);
	put = (const Api__PutRequest *)message;
	assert_true(span_equal(message_span(put->value), SPAN_LITERAL("v\0")));
	assert_int_equal(put->lease, 300);
	assert_true(put->prev_kv);
	protobuf_write(&out, message);
	assert_true(span_equal(buf_span(&out), bytes));
	protobuf_write(&small, message);
	assert_int_equal(buf_error(&small), -EMSGSIZE);
	buf_release(&out);
	buf_release(&small);
	arena_release(&arena);
}

static void test_protobuf__nesting_is_limited(void **state)
{
	(void)state;
	assert_int_equal(try_nested(LIMIT_PROTOBUF_DEPTH / 2 - 1), 0);
	assert_int_equal(try_nested(LIMIT_PROTOBUF_DEPTH / 2), -EMSGSIZE);
	assert_int_equal(try_nested(100000), -EMSGSIZE);
}

static void test_protobuf__lists_and_fields_are_limited(void **state)
{
	const ProtobufCMessageDescriptor *txn = &api__txn_request__descriptor;
	const ProtobufCMessageDescriptor *watch = &api__watch_create_request__descriptor;
	struct span compare = SPAN_LITERAL("\x0a\0"), unknown = SPAN_LITERAL("\x78\0");
	struct span two_filters = SPAN_LITERAL("\x2a\x02\0\x01");

	(void)state;
	assert_int_equal(try_repeated(txn, compare, LIMIT_API_LIST), 0);
	assert_int_equal(try_repeated(txn, compare, LIMIT_API_LIST + 1), -EMSGSIZE);
	assert_int_equal(try_repeated(watch, two_filters, LIMIT_API_LIST / 2), 0);
	assert_int_equal(try_repeated(watch, two_filters, LIMIT_API_LIST / 2 + 1), -EMSGSIZE);
	assert_int_equal(try_repeated(txn, unknown, LIMIT_PROTOBUF_FIELDS), 0);
	assert_int_equal(try_repeated(txn, unknown, LIMIT_PROTOBUF_FIELDS + 1), -EMSGSIZE);
}

static void test_protobuf__a_string_with_a_nul_is_rejected(void **state)
{
	const ProtobufCMessageDescriptor *type = &api__authenticate_request__descriptor;

	(void)state;
	assert_int_equal(try_read(type, SPAN_LITERAL("\x0a\x06root-x")), 0);
	assert_int_equal(try_read(type, SPAN_LITERAL("\x0a\x06root\0x")), -EBADMSG);
}

static void test_protobuf__an_undefined_enum_value_is_rejected(void **state)
{
	const ProtobufCMessageDescriptor *watch = &api__watch_create_request__descriptor;

	(void)state;
	assert_int_equal(try_read(&api__compare__descriptor, SPAN_LITERAL("\x10\x04")), 0);
	assert_int_equal(try_read(&api__compare__descriptor, SPAN_LITERAL("\x10\x05")), -EDOM);
	assert_int_equal(try_read(watch, SPAN_LITERAL("\x28\x02")), -EDOM);
	assert_int_equal(try_read(watch, SPAN_LITERAL("\x2a\x02\x01\x02")), -EDOM);
}

static void test_protobuf__malformed_input_is_rejected(void **state)
{
	const struct span inputs[] = {
		SPAN_LITERAL("\x0a"), /* no length */
		SPAN_LITERAL("\x0a\x05k"), /* truncated */
		SPAN_LITERAL("\x08\x01"), /* a number in place of a message */
		SPAN_LITERAL("\0\0"), /* field 0 */
		SPAN_LITERAL("\x7b\x7c"), /* a group */
		SPAN_LITERAL("\xa2\x80\x80\x80\x10\0"), /* a tag that would wrap to field 4 */
		SPAN_LITERAL("\x22\0\x22\0"), /* two messages to merge */
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(inputs); i++)
		assert_int_equal(try_read(&api__request_op__descriptor, inputs[i]), -EBADMSG);
	assert_int_equal(try_read(&api__request_op__descriptor, span_of(NULL, 0)), 0);
}
