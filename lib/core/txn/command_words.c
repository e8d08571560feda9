/*
 * Splits a command line, such as the command of a tpc-coord hook, into words without a shell, and
 * quotes words for such a command line.
 *
 * Removing quotes never makes a word longer, so all words fit into one allocation of the size of
 * the command line.
 */
#include "core/txn/command_words.h"

#include <errno.h>
#include <string.h>

#include "base/banned.h"

static const char *skip_spaces(const char *text)
{
	while (*text == ' ' || *text == '\t')
		text++;
	return text;
}

/* Return whether `at` is a backslash that escapes the next character, given the open quote. */
static bool is_escape(const char *at, char quote)
{
	if (*at != '\\')
		return false;
	if (quote == '"')
		return at[1] == '"' || at[1] == '\\';
	return quote == '\0';
}

/* Return whether a text starts with && or ||, or with a ; or | that a blank follows. */
static bool is_list_operator(const char *at)
{
	if ((*at == '&' || *at == '|') && at[1] == *at)
		return true;
	return (*at == ';' || *at == '|') && (at[1] == ' ' || at[1] == '\t');
}

/* Copy the word at *from to *to, and advance both. Return false if a quote or escape is open. */
static bool copy_word(const char **from, char **to, bool *has_list_operator)
{
	const char *at = *from;
	char quote = '\0'; /* the quote that is open, if any */

	/* The word ends at a space or tab outside quotes. */
	for (; *at != '\0' && (quote != '\0' || (*at != ' ' && *at != '\t')); at++) {
		if (*at == quote) {
			quote = '\0';
			continue;
		}
		if (quote == '\0' && (*at == '\'' || *at == '"')) {
			quote = *at;
			continue;
		}
		if (quote == '\0' && is_list_operator(at))
			*has_list_operator = true;
		if (is_escape(at, quote))
			at++;
		if (*at == '\0')
			return false; /* a trailing backslash */
		*(*to)++ = *at;
	}
	*(*to)++ = '\0';
	*from = at;
	return quote == '\0';
}

int command_words_split(const char *command, struct arena *arena, struct command_words *out,
			struct err *err)
{
	char *room = arena_alloc(arena, strlen(command) + 1, 1);
	char **items = arena_alloc(arena, COMMAND_WORDS_MAX, sizeof(items[0]));
	size_t count = 0;
	bool has_list_operator = false;

	for (command = skip_spaces(command); *command != '\0'; command = skip_spaces(command)) {
		if (count == COMMAND_WORDS_MAX)
			return err_set(err, -EINVAL, "the command has more than %d words",
				       COMMAND_WORDS_MAX);
		items[count++] = room;
		if (!copy_word(&command, &room, &has_list_operator))
			return err_set(err, -EINVAL,
				       "the command has an unclosed quote or a trailing backslash");
	}
	if (count == 0 || items[0][0] == '\0')
		return err_set(err, -EINVAL, "the address does not name a program");
	*out = (struct command_words){ .items = items,
				       .count = count,
				       .has_list_operator = has_list_operator };
	return 0;
}

void command_words_quote(const char *text, struct buf *out)
{
	for (; *text != '\0'; text++) {
		if (strchr(" \t'\"\\", *text) != NULL)
			buf_add_char(out, '\\');
		buf_add_char(out, *text);
	}
}
