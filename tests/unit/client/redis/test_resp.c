/*
 * Tests of the reader of Redis replies.
 */
#include "client/redis/resp.h"

#include <errno.h>

#include "unit/unit.h"

/* Return the result of reading one reply from input, of which `allowed` bytes are accepted. */
static int read_one(struct span input, size_t allowed, struct resp_reply *reply)
{
	struct resp_reader *reader = resp_reader_new();
	int r;

	resp_reader_allow(reader, allowed);
	resp_reader_feed(reader, input);
	r = resp_reader_next(reader, reply);
	resp_reader_free(reader);
	return r;
}

static void test_resp__an_array_holds_binary_strings_and_integers(void **state)
{
	struct span input = SPAN_LITERAL("*3\r\n$4\r\na\0\r\n\r\n:-12\r\n$0\r\n\r\n");
	struct resp_reply reply = { .type = RESP_NULL };

	(void)state;
	for (size_t size = 1; size < input.len; size++)
		assert_int_equal(read_one(span_of(input.data, size), size, &reply), -EAGAIN);
	assert_int_equal(read_one(input, input.len, &reply), 0);
	assert_int_equal(reply.type, RESP_ARRAY);
	assert_int_equal(reply.count, 3);
	assert_true(span_equal(reply.items[0], SPAN_LITERAL("a\0\r\n")));
	assert_string_equal(reply.items[1].data, "-12");
	assert_int_equal(reply.items[2].len, 0);
	resp_reply_release(&reply);
}

static void test_resp__errors_and_nulls_differ_from_strings(void **state)
{
	struct resp_reply reply = { .type = RESP_NULL };

	(void)state;
	assert_int_equal(read_one(span_str("-ERR x\r\n"), 100, &reply), 0);
	assert_int_equal(reply.type, RESP_ERROR);
	assert_string_equal(reply.text.data, "ERR x");
	assert_int_equal(read_one(span_str("+ERR x\r\n"), 100, &reply), 0);
	assert_int_equal(reply.type, RESP_STRING);
	assert_int_equal(read_one(span_str("*-1\r\n"), 100, &reply), 0);
	assert_int_equal(reply.type, RESP_NULL);
	resp_reply_release(&reply);
}

static void test_resp__only_flat_arrays_without_nulls_are_accepted(void **state)
{
	static const char *const wrong[] = { "*1\r\n*0\r\n",     "*2\r\n$-1\r\n+a\r\n",
					     "*1\r\n*-1\r\n",    "*1\r\n-ERR\r\n",
					     "*1\r\n#t\r\n",     "%1\r\n+a\r\n+b\r\n",
					     "HTTP/1.1 400\r\n", "$x\r\n",
					     "$1\r\nabc\r\n",    "$-2\r\n",
					     ":1x\r\n",          "\x15" };
	struct resp_reply reply = { .type = RESP_NULL };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(wrong); i++)
		assert_int_equal(read_one(span_str(wrong[i]), 100, &reply), -EBADMSG);
}

static void test_resp__a_reply_is_limited_in_bytes_and_items(void **state)
{
	struct resp_reply reply = { .type = RESP_NULL };

	(void)state;
	assert_int_equal(read_one(span_str("+OK\r\n"), 4, &reply), -EMSGSIZE);
	assert_int_equal(read_one(span_str("*2147483647\r\n"), 100, &reply), -EMSGSIZE);
	assert_int_equal(read_one(span_str("$999999999999\r\nabc"), 100, &reply), -EAGAIN);
}

static void test_resp__a_line_is_limited(void **state)
{
	struct resp_reply reply = { .type = RESP_NULL };
	struct buf line = BUF_INIT(1 << 20);

	(void)state;
	buf_addf(&line, "+%*s", 64 << 10, "");
	assert_int_equal(read_one(buf_span(&line), line.size, &reply), -EMSGSIZE);
	buf_release(&line);
}
