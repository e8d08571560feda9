/*
 * Tests of decoding users' text, both as a whole file and as a stream.
 */
#include "base/text.h"
#include "codec/text_stream.h"

#include <errno.h>

#include "base/array.h"
#include "base/num.h"

#include "unit/unit.h"

enum {
	TEXT_BYTES_MAX = 1 << 20
};

/* Append each line of a whole file to out, followed by "|". */
static int split_file(struct span input, struct buf *out, struct err *err)
{
	struct buf file = BUF_INIT(TEXT_BYTES_MAX);
	struct text_lines lines;
	struct span line;
	int r;

	buf_add(&file, input);
	r = text_decode(&file, err);
	for (lines = text_lines_of(buf_span(&file)); r == 0 && text_lines_next(&lines, &line);) {
		buf_add(out, line);
		buf_add_char(out, '|');
	}
	buf_release(&file);
	return r;
}

/* Feed at most `size` bytes of *input to a stream, and append its lines as split_file does. */
static int feed(struct text_stream *s, struct span *input, size_t size, struct buf *out,
		struct err *err)
{
	struct span lines[3];
	size_t room_size;
	char *room = text_stream_room(s, &room_size);
	int count;

	size = num_min(num_min(size, room_size), input->len);
	memcpy(room, input->data, size);
	*input = span_from(*input, size);
	text_stream_fed(s, size);
	while ((count = text_stream_batch(s, lines, ARRAY_COUNT(lines), err)) > 0)
		for (int i = 0; i < count; i++) {
			buf_add(out, lines[i]);
			buf_add_char(out, '|');
		}
	return count;
}

static int split_stream(struct text_stream *s, struct span input, size_t block, struct buf *out,
			struct err *err)
{
	int r = 0;

	while (r == 0 && input.len > 0)
		r = feed(s, &input, block, out, err);
	if (r == 0)
		r = feed(s, &input, 0, out, err);
	text_stream_release(s);
	return r;
}

/* Require the lines or the message from the whole file, and from reads of several sizes. */
static void expect(struct span input, int error, const char *wanted)
{
	static const size_t blocks[] = { 0, 1, 2, 3, 5, TEXT_BYTES_MAX };

	for (size_t i = 0; i < ARRAY_COUNT(blocks); i++) {
		struct buf out = BUF_INIT(TEXT_BYTES_MAX);
		struct text_stream s;
		struct err err;

		if (blocks[i] == 0) {
			assert_int_equal(split_file(input, &out, &err), error);
		} else {
			text_stream_open(&s, '\n', 100);
			assert_int_equal(split_stream(&s, input, blocks[i], &out, &err), error);
		}
		assert_string_equal(error == 0 ? buf_span(&out).data : err.text, wanted);
		buf_release(&out);
	}
}

static void test_text__plain_lines_keep_every_byte(void **state)
{
	(void)state;
	expect(SPAN_LITERAL(""), 0, "");
	expect(SPAN_LITERAL("\n"), 0, "|");
	expect(SPAN_LITERAL("a"), 0, "a|");
	expect(SPAN_LITERAL(" a\t\n\nx\ry\ncaf\xe9\n\xef\xbc\xa1"), 0,
	       " a\t||x\ry|caf\xe9|\xef\xbc\xa1|");
}

static void test_text__marks_and_carriage_returns_are_dropped_from_every_line(void **state)
{
	(void)state;
	expect(SPAN_LITERAL("\xef\xbb\xbfx\r\ny\n\xef\xbb\xbfz\r\r\n\r\nw\r"), 0, "x|y|z||w|");
	expect(SPAN_LITERAL("\xef\xbb\xbf"), 0, "");
	expect(SPAN_LITERAL("x\n\xef\xbb\xbf"), 0, "x|");
	expect(SPAN_LITERAL("x\r"), 0, "x|");
}

static void test_text__utf16_with_a_mark_is_converted(void **state)
{
	(void)state;
	expect(SPAN_LITERAL("\xff\xfex\0\r\0\n\0\xe9\0\x3d\xd8\x00\xde"), 0,
	       "x|\xc3\xa9\xf0\x9f\x98\x80|");
	expect(SPAN_LITERAL("\xfe\xff\0x\0\n\x0a\x0d\0\n"), 0, "x|\xe0\xa8\x8d|");
	expect(SPAN_LITERAL("\xff\xfex\0\n\0\xff\xfey\0\n\0"), 0, "x|y|");
	expect(SPAN_LITERAL("\xff\xfe"), 0, "");
}

static void test_text__forms_that_would_be_misread_are_refused_by_name(void **state)
{
	(void)state;
	expect(SPAN_LITERAL("\xff\xfe\0\0x\0\0\0"), -EBADMSG, "the text is UTF-32");
	expect(SPAN_LITERAL("\xff\xfe\x3d\xd8x\0"), -EBADMSG, "the text is damaged UTF-16");
	expect(SPAN_LITERAL("\xff\xfe\x00\xde"), -EBADMSG, "the text is damaged UTF-16");
	expect(SPAN_LITERAL("\xff\xfex\0\n"), -EBADMSG,
	       "the text is UTF-16 that ends within a character");
	expect(SPAN_LITERAL("# x\ry\r"), -EBADMSG, "the lines end with a carriage return alone");
}

static void test_text__a_nul_is_refused_with_its_line(void **state)
{
	(void)state;
	expect(SPAN_LITERAL("x\0\n\0"), -EBADMSG, "line 1 contains a NUL byte");
	expect(SPAN_LITERAL("\0"), -EBADMSG, "line 1 contains a NUL byte");
	expect(SPAN_LITERAL("one\r\n\n\0three\n"), -EBADMSG, "line 3 contains a NUL byte");
	expect(SPAN_LITERAL("one\ntwo\0"), -EBADMSG, "line 2 contains a NUL byte");
	expect(SPAN_LITERAL("\xff\xfex\0\n\0\0\0"), -EBADMSG, "line 2 contains a NUL byte");
}

static void test_text__utf16_may_be_longer_than_every_buffer(void **state)
{
	struct buf input = BUF_INIT(TEXT_BYTES_MAX), wanted = BUF_INIT(TEXT_BYTES_MAX);

	(void)state;
	buf_add_str(&input, "\xff\xfe");
	for (int i = 0; i < 20000; i++) {
		buf_add(&input, SPAN_LITERAL("\xac\x20\xac\x20\xac\x20\r\0\n\0"));
		buf_add_str(&wanted, "\xe2\x82\xac\xe2\x82\xac\xe2\x82\xac|");
	}
	expect(buf_span(&input), 0, wanted.data);
	buf_release(&input);
	buf_release(&wanted);
}

static void test_text__a_converted_file_respects_the_limit_of_its_buffer(void **state)
{
	struct buf file = BUF_INIT(8);

	(void)state;
	buf_add_str(&file, "\xff\xfe\xac\x20\xac\x20\xac\x20");
	assert_int_equal(text_decode(&file, NULL), -EMSGSIZE);
	buf_release(&file);
}

static void test_text__a_stream_returns_a_short_first_line_at_once(void **state)
{
	struct buf out = BUF_INIT(TEXT_BYTES_MAX);
	struct span input = SPAN_LITERAL("a\n");
	struct text_stream s;

	(void)state;
	text_stream_open(&s, '\n', 100);
	assert_int_equal(feed(&s, &input, input.len, &out, NULL), 0);
	assert_string_equal(buf_span(&out).data, "a|");
	text_stream_release(&s);
	buf_release(&out);
}

static void test_text__records_that_end_with_nul_are_not_decoded(void **state)
{
	struct buf out = BUF_INIT(TEXT_BYTES_MAX);
	struct text_stream s;

	(void)state;
	text_stream_open(&s, '\0', 100);
	assert_int_equal(
		split_stream(&s, SPAN_LITERAL("\xff\xfex\r\0\xef\xbb\xbfy\r"), 3, &out, NULL), 0);
	assert_string_equal(out.data, "\xff\xfex\r|\xef\xbb\xbfy\r|");
	buf_release(&out);
}

static void test_text__a_stream_names_the_line_that_is_too_long(void **state)
{
	struct buf out = BUF_INIT(TEXT_BYTES_MAX);
	struct text_stream s;
	struct err err;

	(void)state;
	text_stream_open(&s, '\n', 4);
	assert_int_equal(split_stream(&s, SPAN_LITERAL("1234\n12345\n"), 99, &out, &err),
			 -EMSGSIZE);
	assert_string_equal(out.data, "1234|");
	assert_string_equal(err.text, "line 2: longer than 4 bytes");
	buf_release(&out);
}
