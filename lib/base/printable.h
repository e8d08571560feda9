/*
 * Escapes untrusted text for display.
 *
 * Names, keys and values can contain terminal control sequences that move the cursor, overwrite
 * earlier output or inject input. This module replaces such bytes with escapes like \x1b. It is
 * applied to all diagnostics, and to standard output if that is a terminal.
 */
#ifndef BASE_PRINTABLE_H
#define BASE_PRINTABLE_H

#include <stdbool.h>
#include <stddef.h>

#include "base/buf.h"
#include "base/span.h"

/*
 * Copy as much of *text as fits into the `room` bytes at `to`, advance *text, and return the number
 * of bytes written. No NUL is added. If room is at least 4, a nonempty *text always advances.
 *
 * Control characters, invalid UTF-8, and bidirectional embeddings, overrides and isolates are
 * escaped; backslashes are not. If keeps_lines is set, newlines and tabs are copied unchanged.
 */
size_t printable_copy(char *to, size_t room, struct span *text, bool keeps_lines);

/* Append all of text to out, escaped as printable_copy does. */
void printable_add(struct buf *out, struct span text, bool keeps_lines);

#endif
