/*
 * Splits a stream of users' text into lines, which it decodes by the rules of base/text.h. If the
 * separator is NUL, the records are not text, and keep every byte.
 *
 * The module performs no I/O, and the lines do not depend on how the input is divided into reads.
 *
 *	text_stream_open(&s, '\n', LIMIT_RECORD_BYTES);
 *	do {
 *		room = text_stream_room(&s, &size);
 *		n = fd_read(fd, room, size);
 *		text_stream_fed(&s, n);              // 0 marks the end of the input
 *		while ((count = text_stream_batch(&s, lines, 1024, err)) > 0)
 *			...                          // lines[0] is line s.lines.number
 *	} while (n > 0 && count == 0);
 *	text_stream_release(&s);
 */
#ifndef CODEC_TEXT_STREAM_H
#define CODEC_TEXT_STREAM_H

#include <stddef.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/text.h"
#include "codec/line.h"

struct text_stream {
	struct line lines; /* only its member `number` is public; all that follows is private */
	enum text_encoding encoding;
	bool is_detected, is_ended;
	bool needs_trimming; /* a carriage return or the first byte of a mark has occurred */
	bool has_nul; /* `lines` has received the text up to a NUL, and gets no more */
	struct buf raw; /* input that has not been decoded yet */
	struct buf decoded; /* text that is waiting for room in `lines` */
	size_t decoded_taken;
	char *room; /* the free space in `lines`, or NULL if it has not been requested */
	size_t room_size;
};

/* Initialize a stream for records of at most record_max bytes. separator is '\n' or '\0'. */
void text_stream_open(struct text_stream *s, char separator, size_t record_max);

/* Free the buffers, which invalidates all lines. */
void text_stream_release(struct text_stream *s);

/*
 * Return space for more input, and store its size (at least 1) in *size_out. Call it at the start
 * and after text_stream_batch has returned 0, but not after the end of the input.
 */
char *text_stream_room(struct text_stream *s, size_t *size_out);

/* Record that `size` bytes were read into that space. 0 marks the end of the input. */
void text_stream_fed(struct text_stream *s, size_t size);

/*
 * Store up to `max` lines and return their number, or 0 if more input is needed or none is left.
 * The lines are valid until the next call, and LINE_SLACK bytes after each are readable. The text
 * in err has no path. The errors end the stream:
 *
 *	-EBADMSG	as for text_decode
 *	-EMSGSIZE	line number s->lines.number is too long, which err says with that number
 */
[[nodiscard]] int text_stream_batch(struct text_stream *s, struct span *lines, size_t max,
				    struct err *err);

#endif
