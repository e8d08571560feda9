/*
 * Whether bytes are UTF-8, and what the first bytes of a text say of it.
 */
#ifndef BASE_UTF8_H
#define BASE_UTF8_H

#include <stdbool.h>
#include <stddef.h>

#include "base/buf.h"
#include "base/span.h"

/* As RFC 3629 has it: shortest forms only, no surrogates, nothing above U+10FFFF. */
bool utf8_is_valid(struct span text);

/* Bytes of the character at the front of text; 0 where it is none, or is cut off. */
size_t utf8_length(struct span text);

/* The text behind a byte order mark, which editors on Windows put before the first line. */
struct span utf8_skip_bom(struct span text);

/* Whether a text that is ASCII at its start is UTF-16, as PowerShell writes files. */
bool utf8_is_utf16(struct span text);

/*
 * Appends UTF-16 as UTF-8, without its mark. Half a character becomes U+FFFD. What passes b's cap
 * is told by buf_error.
 */
void utf8_add_utf16(struct buf *b, struct span text);

#endif
