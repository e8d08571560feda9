/*
 * Splits a command line into the words of an argument vector, without a shell. tpc-coord uses this
 * for the command in the address of a hook participant, and rpc for commands in its configuration.
 * This module does no I/O.
 *
 * Words are separated by spaces and tabs. Quoting follows the shell, but nothing is expanded:
 * - Single quotes preserve every character.
 * - In double quotes, a backslash escapes only '"' and a backslash.
 * - Outside quotes, a backslash escapes any character.
 */
#ifndef CORE_TXN_COMMAND_WORDS_H
#define CORE_TXN_COMMAND_WORDS_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

enum {
	COMMAND_WORDS_MAX = 256
};

struct command_words {
	char **items; /* items[0] is the program, which is not empty */
	size_t count;
	bool has_list_operator; /* an unquoted && or ||, or ; or | before a blank, is in a word */
};

/*
 * Split a command, allocating the words in the arena. Return 0, or set err and return -EINVAL if
 * there is no program, a quote is not closed, or there are more than COMMAND_WORDS_MAX words.
 */
[[nodiscard]] int command_words_split(const char *command, struct arena *arena,
				      struct command_words *out, struct err *err);

/* Append text, quoted if necessary, so that command_words_split reads it as part of one word. */
void command_words_quote(const char *text, struct buf *out);

#endif
