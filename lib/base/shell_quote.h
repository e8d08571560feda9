/*
 * Quotes words for the POSIX shell, so that a command in a hint is safe to paste.
 */
#ifndef BASE_SHELL_QUOTE_H
#define BASE_SHELL_QUOTE_H

#include "base/buf.h"
#include "base/span.h"

/* Append word, in single quotes unless it has no character that a shell could interpret. */
void shell_quote(struct buf *out, struct span word);

/* Append the words of a NULL-terminated list likewise, separated by spaces. */
void shell_quote_all(struct buf *out, char *const *words);

#endif
