/*
 * Decodes the text that users write: byte order marks, CRLF line ends, and UTF-16 (RFC 2781).
 *
 * A NUL is refused, because it shows that the input is something else, such as UTF-16 without a
 * mark. So is damaged UTF-16, because a replacement character would silently change a key or name.
 */
#include "base/text.h"

#include <errno.h>
#include <inttypes.h>

#include "base/utf8.h"

#include "base/banned.h"

enum {
	DETECT_BYTES = 4,
	SURROGATE_MASK = 0xfc00,
	LEAD_SURROGATE = 0xd800,
	TRAIL_SURROGATE = 0xdc00
};

static int refuse_encoding(const char *encoding, struct err *err)
{
	return err_set_hinted(err, -EBADMSG, ERR_TEXT("the text is %s", encoding),
			      "save it as UTF-8");
}

bool text_can_detect(struct span start)
{
	return start.len >= DETECT_BYTES || span_find(start, '\n') < start.len;
}

int text_detect(struct span start, enum text_encoding *out, struct err *err)
{
	if (span_starts(start, SPAN_LITERAL("\xff\xfe\0\0")) ||
	    span_starts(start, SPAN_LITERAL("\0\0\xfe\xff")))
		return refuse_encoding("UTF-32", err);
	if (span_starts(start, SPAN_LITERAL("\xff\xfe")))
		*out = TEXT_UTF16_LITTLE_ENDIAN;
	else if (span_starts(start, SPAN_LITERAL("\xfe\xff")))
		*out = TEXT_UTF16_BIG_ENDIAN;
	else
		*out = TEXT_BYTES;
	return 0;
}

static uint32_t unit_at(const char *at, enum text_encoding encoding)
{
	const uint32_t first = (uint8_t)at[0], second = (uint8_t)at[1];

	return encoding == TEXT_UTF16_BIG_ENDIAN ? first << 8 | second : second << 8 | first;
}

int text_convert(struct buf *out, struct span *rest, enum text_encoding encoding, bool is_end,
		 struct err *err)
{
	while (rest->len >= 2) {
		uint32_t code = unit_at(rest->data, encoding);
		const size_t size = (code & SURROGATE_MASK) == LEAD_SURROGATE ? 4 : 2;
		char bytes[4];

		if (rest->len < size)
			break;
		if (size == 4) {
			const uint32_t trail = unit_at(rest->data + 2, encoding);

			if ((trail & SURROGATE_MASK) != TRAIL_SURROGATE)
				return refuse_encoding("damaged UTF-16", err);
			code = 0x10000 + ((code - LEAD_SURROGATE) << 10) + trail - TRAIL_SURROGATE;
		} else if ((code & SURROGATE_MASK) == TRAIL_SURROGATE) {
			return refuse_encoding("damaged UTF-16", err);
		}
		buf_add(out, span_of(bytes, utf8_put(code, bytes)));
		*rest = span_from(*rest, size);
	}
	if (is_end && rest->len > 0)
		return refuse_encoding("UTF-16 that ends within a character", err);
	return 0;
}

int text_check_line_ends(struct span text, struct err *err)
{
	text = text_line(text);
	if (span_find(text, '\n') < text.len || span_find(text, '\r') == text.len)
		return 0;
	return err_set_hinted(err, -EBADMSG, "the lines end with a carriage return alone",
			      "save the text with LF or CRLF line ends");
}

int text_refuse_nul(uint64_t line_number, struct err *err)
{
	return err_set_hinted(err, -EBADMSG,
			      ERR_TEXT("line %" PRIu64 " contains a NUL byte", line_number),
			      "if the text is UTF-16, save it as UTF-8; for items that end with "
			      "NUL, hashring and once each have -0");
}

static int check_for_nul(struct span text, struct err *err)
{
	const size_t at = span_find(text, '\0');
	uint64_t line_number = 1;

	if (at == text.len)
		return 0;
	for (size_t i = 0; i < at; i++)
		if (text.data[i] == '\n')
			line_number++;
	return text_refuse_nul(line_number, err);
}

static int convert_file(struct buf *file, enum text_encoding encoding, struct err *err)
{
	struct buf converted = BUF_INIT(file->size + buf_left(file));
	struct span rest = buf_span(file);
	int r = text_convert(&converted, &rest, encoding, /* is_end */ true, err);

	if (r == 0 && buf_error(&converted) < 0)
		r = err_set(err, -EMSGSIZE, "the text is too large after conversion from UTF-16");
	if (r == 0)
		buf_move(file, &converted);
	buf_release(&converted);
	return r;
}

static struct span skip_marks(struct span text)
{
	while (utf8_skip_bom(text).len < text.len)
		text = utf8_skip_bom(text);
	return text;
}

int text_decode(struct buf *file, struct err *err)
{
	enum text_encoding encoding = TEXT_BYTES;
	int r = text_detect(buf_span(file), &encoding, err);
	size_t marks_size;

	if (r == 0 && encoding != TEXT_BYTES)
		r = convert_file(file, encoding, err);
	if (r == 0)
		r = check_for_nul(buf_span(file), err);
	if (r < 0)
		return r;
	marks_size = file->size - skip_marks(buf_span(file)).len;
	if (marks_size > 0)
		buf_remove_front(file, marks_size);
	return text_check_line_ends(buf_span(file), err);
}

struct span text_line(struct span line)
{
	while (line.len > 0 && line.data[line.len - 1] == '\r')
		line.len--;
	return line.len > 0 && line.data[0] == '\xef' ? skip_marks(line) : line;
}

struct text_lines text_lines_of(struct span text)
{
	return (struct text_lines){ .rest = text };
}

bool text_lines_next(struct text_lines *lines, struct span *line_out)
{
	size_t size;

	/* A mark alone is an empty file, and not an empty line. */
	if (lines->rest.len == 0 || skip_marks(lines->rest).len == 0)
		return false;
	size = span_find(lines->rest, '\n');
	*line_out = text_line(span_of(lines->rest.data, size));
	lines->rest = span_from(lines->rest, size + 1);
	lines->number++;
	return true;
}
