/*
 * UTF-8 validation, byte order marks, and conversion from UTF-16.
 */
#ifndef BASE_UTF8_H
#define BASE_UTF8_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/span.h"

/*
 * Return whether text is valid UTF-8 according to RFC 3629, which excludes overlong forms,
 * surrogates and code points above U+10FFFF.
 */
bool utf8_is_valid(struct span text);

/* Return the length in bytes of the first character, or 0 if it is invalid, truncated or absent. */
size_t utf8_length(struct span text);

/* Return text without a leading UTF-8 byte order mark, which some Windows editors write. */
struct span utf8_skip_bom(struct span text);

/*
 * Return whether text appears to be UTF-16, as PowerShell writes it. Without a byte order mark,
 * this assumes that the first character is ASCII.
 */
bool utf8_is_utf16(struct span text);

/*
 * Convert UTF-16 to UTF-8 and append it to b, omitting the byte order mark. Without a mark, the
 * first character must be ASCII to reveal the byte order. An unpaired surrogate becomes U+FFFD, and
 * an odd final byte is ignored. Use buf_error to detect overflow.
 */
void utf8_add_utf16(struct buf *b, struct span text);

/* Encode a code point, without a terminating NUL. Return the number of bytes, at most 4. */
size_t utf8_put(uint32_t code, char *bytes);

#endif
