/*
 * Names, keys and values may hold bytes that drive a terminal: move its cursor, rewrite what was
 * said, answer for the user. Shown to people, these are written out: \x1b. All that a tool prints
 * comes through here, answers only where they go to a terminal.
 */
#ifndef BASE_PRINTABLE_H
#define BASE_PRINTABLE_H

#include <stdbool.h>
#include <stddef.h>

#include "base/span.h"

/*
 * Copies as much of *text to `to` as fits, takes it off the front, and returns the bytes written.
 * Control characters, bytes that are no UTF-8, and marks that turn the direction of text are
 * written out; with keeps_lines newlines and tabs stay.
 */
size_t printable_copy(char *to, size_t room, struct span *text, bool keeps_lines);

#endif
