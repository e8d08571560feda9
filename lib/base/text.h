/*
 * Decodes the text that users write, so that every reader accepts the same forms of a file.
 *
 *	r = file_read(path, &file, err);
 *	if (r == 0)
 *		r = text_decode(&file, err);
 *	for (lines = text_lines_of(buf_span(&file)); r == 0 && text_lines_next(&lines, &line);)
 *		...
 *
 * UTF-16 with a byte order mark is converted to UTF-8. No other encoding is guessed, so all other
 * bytes but NUL pass unchanged, whether or not they are valid UTF-8. Secrets, values and signed
 * data are not text. For input of unlimited size, use codec/text_stream.h.
 */
#ifndef BASE_TEXT_H
#define BASE_TEXT_H

#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/span.h"

/*
 * Convert a whole file from UTF-16 if it has that byte order mark, and drop the mark of either
 * encoding. Line ends are kept. The text in err has no path. Return 0 or:
 *
 *	-EBADMSG	the file is UTF-32 or damaged UTF-16, it contains a NUL, or its lines
 *			end with a carriage return alone
 *	-EMSGSIZE	the converted text exceeds the limit of the buffer
 */
[[nodiscard]] int text_decode(struct buf *file, struct err *err);

struct text_lines {
	uint64_t number; /* 1-based number of the line that was returned last */
	struct span rest; /* the text after that line */
};

/* Return an iterator over the lines of decoded text. The lines point into that text. */
struct text_lines text_lines_of(struct span text);

/* Store the next line, as text_line returns it, or return false. The last newline is optional. */
bool text_lines_next(struct text_lines *lines, struct span *line_out);

/*
 * Return a line without the carriage returns at its end and the byte order marks at its start. Any
 * line can have a mark, because files get concatenated. Blanks are kept.
 */
struct span text_line(struct span line);

/* The remaining functions are the steps of text_decode, for a decoder of streams. */

enum text_encoding {
	TEXT_BYTES,
	TEXT_UTF16_LITTLE_ENDIAN,
	TEXT_UTF16_BIG_ENDIAN
};

/* Return whether the start of a text is long enough for text_detect. One short line can be. */
bool text_can_detect(struct span start);

/* Find the encoding from the start of a text. Return 0, or -EBADMSG for an unsupported one. */
[[nodiscard]] int text_detect(struct span start, enum text_encoding *out, struct err *err);

/*
 * Append the whole characters of the UTF-16 in *rest to out, and advance *rest past them. A byte
 * order mark is converted like any character. Return 0, or -EBADMSG for an unpaired surrogate, or
 * if is_end is set and a partial character remains.
 */
[[nodiscard]] int text_convert(struct buf *out, struct span *rest, enum text_encoding encoding,
			       bool is_end, struct err *err);

/* Set the error for a NUL in this line, and return -EBADMSG. */
[[nodiscard]] int text_refuse_nul(uint64_t line_number, struct err *err);

/* Return -EBADMSG if a whole text has several lines that end with CR, and no newline. */
[[nodiscard]] int text_check_line_ends(struct span text, struct err *err);

#endif
