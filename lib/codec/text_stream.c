/*
 * Splits a stream of users' text into decoded lines.
 *
 * The first bytes, which reveal the encoding, and all UTF-16 pass through side buffers. Other input
 * is read straight into the splitter. Its lines are examined one by one only after a block has had
 * a carriage return or the first byte of a byte order mark, so plain text costs three calls of
 * memchr for each block.
 */
#include "codec/text_stream.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "base/num.h"

#include "base/banned.h"

enum {
	FIRST_READ_BYTES = 4000,
	UTF16_READ_BYTES = 60000
};

void text_stream_open(struct text_stream *s, char separator, size_t record_max)
{
	*s = (struct text_stream){ .is_detected = separator == '\0',
				   .raw = BUF_INIT(SIZE_MAX / 2),
				   .decoded = BUF_INIT(SIZE_MAX / 2) };
	line_open(&s->lines, separator, record_max);
	s->room = line_room(&s->lines, &s->room_size);
}

void text_stream_release(struct text_stream *s)
{
	line_release(&s->lines);
	buf_release(&s->raw);
	buf_release(&s->decoded);
}

static bool is_direct(const struct text_stream *s)
{
	return s->is_detected && s->encoding == TEXT_BYTES;
}

char *text_stream_room(struct text_stream *s, size_t *size_out)
{
	if (is_direct(s)) {
		*size_out = s->room_size;
		return s->room;
	}
	*size_out = s->is_detected ? UTF16_READ_BYTES : FIRST_READ_BYTES;
	return buf_room(&s->raw, *size_out);
}

/* Pass the first `size` bytes of s->room to the splitter, but of text only those before a NUL. */
static void feed_splitter(struct text_stream *s, size_t size)
{
	if (s->lines.separator == '\n') {
		const size_t size_before_nul = span_find(span_of(s->room, size), '\0');

		s->has_nul = size_before_nul < size;
		size = size_before_nul;
		s->needs_trimming = s->needs_trimming || memchr(s->room, '\r', size) != NULL ||
				    memchr(s->room, '\xef', size) != NULL;
	}
	if (size > 0 || !s->has_nul) /* a size of 0 would mark the end */
		line_fed(&s->lines, size);
	s->room = NULL;
}

void text_stream_fed(struct text_stream *s, size_t size)
{
	s->is_ended = size == 0;
	if (!is_direct(s))
		buf_commit(&s->raw, size);
	else if (size > 0)
		feed_splitter(s, size);
}

/* Replace s->decoded, which has been consumed, with as much of s->raw as can be decoded. */
static int decode_raw(struct text_stream *s, struct err *err)
{
	struct span rest = buf_span(&s->raw);
	int r = 0;

	buf_reset(&s->decoded);
	s->decoded_taken = 0;
	if (!s->is_detected && (s->is_ended || text_can_detect(rest))) {
		r = text_detect(rest, &s->encoding, err);
		s->is_detected = true;
	}
	if (r < 0 || !s->is_detected)
		return r;
	if (s->encoding == TEXT_BYTES) {
		buf_move(&s->decoded, &s->raw);
		return 0;
	}
	r = text_convert(&s->decoded, &rest, s->encoding, s->is_ended, err);
	buf_remove_front(&s->raw, s->raw.size - rest.len);
	return r;
}

/* Give the splitter more text or the end. Return 1, 0 if there is neither, or a negative errno. */
static int refill(struct text_stream *s, struct err *err)
{
	size_t size;
	int r = 0;

	if (s->has_nul)
		return text_refuse_nul(s->lines.number, err);
	if (s->room == NULL)
		s->room = line_room(&s->lines, &s->room_size);
	if (s->room == NULL)
		return err_set(err, -EMSGSIZE, "line %" PRIu64 ": longer than %zu bytes",
			       s->lines.number, s->lines.record_max);
	if (s->decoded_taken == s->decoded.size && s->raw.size > 0)
		r = decode_raw(s, err);
	size = (size_t)num_min(s->decoded.size - s->decoded_taken, s->room_size);
	if (r < 0 || (size == 0 && !s->is_ended))
		return r;
	memcpy(s->room, buf_span(&s->decoded).data + s->decoded_taken, size);
	s->decoded_taken += size;
	feed_splitter(s, size);
	return 1;
}

/* Apply the rules of text_lines_next to the last line, which has no newline. */
static int trim_last_line(const struct text_stream *s, struct span *line, struct err *err)
{
	const bool has_return = span_ends(*line, SPAN_LITERAL("\r"));

	if (s->lines.number == 1 && text_check_line_ends(*line, err) < 0)
		return -EBADMSG;
	*line = text_line(*line);
	return line->len > 0 || has_return ? 1 : 0;
}

int text_stream_batch(struct text_stream *s, struct span *lines, size_t max, struct err *err)
{
	size_t count;

	while ((count = line_batch(&s->lines, lines, max)) == 0) {
		const int r = s->lines.is_ended ? 0 : refill(s, err);

		if (r <= 0)
			return r;
	}
	if (!s->needs_trimming)
		return (int)count;
	/* The splitter learns of the end only after it has returned every complete line. */
	if (s->lines.is_ended)
		return trim_last_line(s, lines, err);
	for (size_t i = 0; i < count; i++)
		lines[i] = text_line(lines[i]);
	return (int)count;
}
