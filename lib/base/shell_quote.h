/*
 * Quotes words for the POSIX shell. An error message is often followed by a hint with a command for
 * the user to paste. Every name in that command must be quoted, because an attacker may have chosen
 * the name, and root may paste the command.
 *
 *	log_hint("run: chmod go-w %s", HINT_PATH(path));
 *
 * The macros add quotes where needed, so the format string must not put quotes of its own around
 * the %s or around the whole command.
 */
#ifndef BASE_SHELL_QUOTE_H
#define BASE_SHELL_QUOTE_H

#include <stdarg.h>
#include <stddef.h>

#include "base/buf.h"
#include "base/span.h"

/* Append word, in single quotes unless it has no character that a shell could interpret. */
void shell_quote(struct buf *out, struct span word);

/* Append the words of a NULL-terminated list likewise, separated by spaces. */
void shell_quote_all(struct buf *out, char *const *words);

enum {
	HINT_WORD_BYTES = 2048
};

/* Replaces what cannot be shown intact. It is a syntax error, so a shell refuses the command. */
#define HINT_OMITTED "... (cannot be shown in full)"

/*
 * Quote text as one shell word, which lasts until the end of the block.
 *
 * - HINT_WORD is for the value of an option, or an operand that follows "--".
 * - HINT_PATH puts "./" before a leading dash.
 * - HINT_OPERAND puts "-- " before a leading dash, so no option or other HINT_OPERAND may follow.
 *
 * Passwords in URLs are hidden. An unprintable byte becomes $'\ooo' (POSIX.1-2024), which an older
 * shell reads as ordinary text. A result that does not fit in HINT_WORD_BYTES is HINT_OMITTED.
 */
#define HINT_WORD(text) shell_quote_hint_word((char[HINT_WORD_BYTES]){ 0 }, "", text)
#define HINT_PATH(text) shell_quote_hint_word((char[HINT_WORD_BYTES]){ 0 }, "./", text)
#define HINT_OPERAND(text) shell_quote_hint_word((char[HINT_WORD_BYTES]){ 0 }, "-- ", text)
const char *shell_quote_hint_word(char word[static HINT_WORD_BYTES], const char *before_dash,
				  const char *text);

/*
 * Format a hint as one printable line without passwords, in `size` bytes (at least those of
 * HINT_OMITTED). If that would truncate the hint or alter its quoting, HINT_OMITTED replaces
 * everything from the first conversion on. The arguments may point into `line`.
 */
void shell_quote_format_hint(char *line, size_t size, const char *format, va_list args)
	__attribute__((format(printf, 3, 0)));

#endif
