/*
 * Tests of the packet that lists the members of a recovery set.
 */
#include "bin/ckcheck/recovery/member_packet.h"

#include "unit/unit.h"

static void write_two(struct buf *body, const char *first, const char *second)
{
	const struct member_packet_head head = { .block_size = 4096,
						 .recovery_count = 1,
						 .redundancy = 5,
						 .member_count = 2,
						 .base = SPAN_LITERAL("photos/") };
	const struct member_packet_entry entries[] = {
		{ .name = span_str(first), .digest = SPAN_LITERAL("abcd"), .size = 1 },
		{ .name = span_str(second), .digest = SPAN_LITERAL("efgh"), .size = 4097 },
	};

	buf_reset(body);
	assert_int_equal(member_packet_write(&head, entries, body), 0);
}

static bool is_accepted(struct span body)
{
	struct member_packet_reader reader;
	struct member_packet_entry e;

	return member_packet_open(&reader, body) && member_packet_next(&reader, &e) &&
	       member_packet_next(&reader, &e) && reader.block_count == 3;
}

static void test_member_packet__rejects_unsafe_and_repeated_names(void **state)
{
	static const char *const bad[][2] = {
		{ "../x", "y" },
		{ "/etc/passwd", "y" },
		{ "a/.", "a/../../x" },
		{ "a", "a//b" },
		{ "", "a" },
		{ "a", "a" },
		{ "b", "a" },
		{ "a", "a/" },
		{ "a/.-", "a/../x" },
	};
	struct buf body = BUF_INIT(LIMIT_MEMBER_PACKET_BYTES);

	(void)state;
	write_two(&body, "a/\n", "a/\377");
	assert_true(is_accepted(buf_span(&body)));
	for (size_t i = 0; i < ARRAY_COUNT(bad); i++) {
		write_two(&body, bad[i][0], bad[i][1]);
		assert_false(is_accepted(buf_span(&body)));
	}
	buf_release(&body);
}

static void test_member_packet__rejects_every_truncation(void **state)
{
	struct buf body = BUF_INIT(LIMIT_MEMBER_PACKET_BYTES);

	(void)state;
	write_two(&body, "one", "one more");
	assert_true(is_accepted(buf_span(&body)));
	for (size_t size = 0; size < body.size; size++)
		assert_false(is_accepted(span_of(body.data, size)));
	buf_release(&body);
}

static void test_member_packet__limits_the_length_of_names(void **state)
{
	struct buf body = BUF_INIT(LIMIT_MEMBER_PACKET_BYTES);
	char name[LIMIT_SET_NAME_BYTES + 2] = "";

	(void)state;
	memset(name, 'x', LIMIT_SET_NAME_BYTES);
	write_two(&body, "xx", name);
	assert_true(is_accepted(buf_span(&body)));
	name[LIMIT_SET_NAME_BYTES] = 'x';
	write_two(&body, "xx", name);
	assert_false(is_accepted(buf_span(&body)));
	buf_release(&body);
}
