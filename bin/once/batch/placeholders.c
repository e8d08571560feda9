/*
 * Replaces the placeholders in the arguments of a batch's command, and refuses a command or a list
 * with which they would send several items to one file.
 */
#include "bin/once/batch/placeholders.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "base/path.h"
#include "collections/map.h"
#include "bin/once/batch/items.h"

#include "base/banned.h"

enum placeholder : uint8_t {
	WHOLE_ITEM,
	WITHOUT_EXTENSION,
	BASE_NAME,
	DIRECTORY,
	BASE_WITHOUT_EXTENSION,
	NO_PLACEHOLDER
};

static const struct {
	const char *text, *in_bash;
} forms[] = {
	[WHOLE_ITEM] = { "{}", "\"$1\"" },
	[WITHOUT_EXTENSION] = { "{.}", "\"${1%.*}\"" },
	[BASE_NAME] = { "{/}", "\"${1##*/}\"" },
	[DIRECTORY] = { "{//}", "\"$(dirname -- \"$1\")\"" },
	[BASE_WITHOUT_EXTENSION] = { "{/.}", "\"$(basename -- \"${1%.*}\")\"" },
};

/* Return the placeholder that starts at `text`, which points into a word. */
static enum placeholder placeholder_at(const char *word, const char *text)
{
	if (text > word && strncmp(text - 1, "{{.}}", strlen("{{.}}")) == 0)
		return NO_PLACEHOLDER; /* a template of Go, as in docker and kubectl */
	for (enum placeholder p = WHOLE_ITEM; text[0] == '{' && p < NO_PLACEHOLDER; p++)
		if (strncmp(text, forms[p].text, strlen(forms[p].text)) == 0)
			return p;
	return NO_PLACEHOLDER;
}

/* --- Replacing. */

static struct span without_extension(struct span path)
{
	const struct span name = path_last(path);
	const char *dot = memrchr(name.data, '.', name.len);

	return dot == NULL ? path : span_of(path.data, (size_t)(dot - path.data));
}

static struct span without_final_slashes(struct span path)
{
	while (path.len > 1 && path.data[path.len - 1] == '/')
		path.len--;
	return path;
}

/* Return what dirname(1) prints. */
static struct span directory_of(struct span path)
{
	path = without_final_slashes(path);
	path.len -= path_last(path).len;
	return path.len == 0 ? SPAN_LITERAL(".") : without_final_slashes(path);
}

static struct span value_of(enum placeholder p, const char *item)
{
	const struct span path = span_str(item);

	switch (p) {
	case WITHOUT_EXTENSION:
		return without_extension(path);
	case BASE_NAME:
		return path_last(path);
	case DIRECTORY:
		return directory_of(path);
	case BASE_WITHOUT_EXTENSION:
		return without_extension(path_last(path));
	case WHOLE_ITEM:
	case NO_PLACEHOLDER:
		break;
	}
	return path;
}

bool placeholders_occur(const char *word)
{
	for (const char *at = strchr(word, '{'); at != NULL; at = strchr(at + 1, '{'))
		if (placeholder_at(word, at) != NO_PLACEHOLDER)
			return true;
	return false;
}

char *placeholders_replace(const char *word, const char *item, struct arena *arena)
{
	struct buf result = BUF_INIT(SIZE_MAX / 2);
	char *copy;

	for (const char *at = word; *at != '\0';) {
		const enum placeholder p = placeholder_at(word, at);
		const size_t size =
			p == NO_PLACEHOLDER ? 1 + strcspn(at + 1, "{") : strlen(forms[p].text);

		buf_add(&result, p == NO_PLACEHOLDER ? span_of(at, size) : value_of(p, item));
		at += size;
	}
	copy = arena_copy(arena, buf_span(&result));
	buf_release(&result);
	return copy;
}

/* --- The command. */

/* Return the hint for a placeholder of GNU parallel with this text between its braces, or NULL. */
static const char *hint_for_unsupported(struct span inside)
{
	static const char columns[] = "the item is {}, or \"$1\" in -c; for columns, write: "
				      "-c 'IFS=, read -r a b <<<\"$1\"; COMMAND \"$a\" \"$b\"'";
	static const char numbers[] = "items have no numbers; name a file after the item, or "
				      "after a unique ID, as in: -c 'COMMAND \"$1\" >\"$ONCE_ID\"'";
	static const char parts[] = "use {.}, {/}, {//} or {/.}, or edit the item in bash, as in: "
				    "-c 'COMMAND \"${1%.*.*}\"'";
	const size_t sign = span_starts(inside, SPAN_LITERAL("-")) ? 1 : 0;
	const size_t digits = strspn(inside.data + sign, "0123456789"); /* the brace ends them */
	const bool has_column = digits > 0;
	const struct span edit = has_column ? span_from(inside, sign + digits) : inside;

	if (span_list_has("# % ##", inside))
		return numbers;
	if (span_list_has(".. ... /.. /... +/ +. +.. +...", edit)) /* those of parallel --plus */
		return has_column ? columns : parts;
	if (has_column && span_list_has(". / // /.", edit))
		return columns;
	/* {2} stays text, because it occurs in regular expressions such as [0-9]{2}. */
	if (span_equal(inside, SPAN_LITERAL("1")))
		return columns;
	return has_column && sign > 0 && edit.len == 0 ? columns : nullptr;
}

/* Refuse the placeholder of GNU parallel at the start of a text, if it has no equivalent here. */
static int refuse_unsupported(const char *at, struct err *err)
{
	const struct span inside = span_of(at + 1, strcspn(at + 1, "{}"));
	const bool is_closed = at[1 + inside.len] == '}';
	const char *hint = is_closed && inside.len > 0 ? hint_for_unsupported(inside) : nullptr;

	if (hint != nullptr)
		return err_set_hinted(err, -EINVAL,
				      ERR_TEXT("{%.*s} of GNU parallel is not supported",
					       (int)inside.len, inside.data),
				      "%s", hint);
	if (span_starts(span_str(at), SPAN_LITERAL("{=")) && strstr(at + 2, "=}") != NULL)
		return err_set_hinted(
			err, -EINVAL, "{= =} of GNU parallel is not supported",
			"edit the item in bash, as in: -c 'COMMAND \"${1/old/new}\"'");
	return 0;
}

static bool is_part_of_name(char c)
{
	return isalnum((uint8_t)c) || c == '.' || c == '/' || c == '_' || (uint8_t)c >= 0x80;
}

/* Return whether the {} at this offset is part of a name, unlike that of find -exec or of JSON. */
static bool is_joined(const char *text, size_t offset)
{
	const char *after = text + offset + strlen("{}");

	if (span_ends(span_of(text, offset), SPAN_LITERAL(" -I")))
		return false; /* the option of xargs */
	if (offset > 0 && text[offset - 1] == '-')
		offset--; /* "old-{}" is a name, but "${json:-{}}" is not */
	return (offset > 0 && is_part_of_name(text[offset - 1])) ||
	       is_part_of_name(after[after[0] == '-' ? 1 : 0]);
}

/* Nothing is replaced in shell text, which would run the item as code. */
enum word_kind : uint8_t {
	ARGUMENT,
	COMMAND_TEXT,
	PROBE_TEXT
};

static bool has_first_parameter(const char *word)
{
	return strstr(word, "$1") != NULL || strstr(word, "${1") != NULL;
}

/* Return whether a word has {1} at `at`, after ], ), @ or an escape such as \d. */
static bool is_count(const char *word, const char *at)
{
	if (at == word || strncmp(at, "{1}", strlen("{1}")) != 0)
		return false;
	return strchr("])@", at[-1]) != NULL || (at - word > 1 && at[-2] == '\\');
}

/* uses_item means that the command has $1 or a placeholder, so it needs no {1} for the item. */
static int check_word(const char *word, enum word_kind kind, bool uses_item, struct err *err)
{
	for (const char *at = strchr(word, '{'); at != NULL; at = strchr(at + 1, '{')) {
		const enum placeholder p = placeholder_at(word, at);

		if (at > word && at[-1] == '$')
			continue; /* a parameter of the shell, such as ${1} or ${#} */
		if (at > word && at[-1] == '@' && at[1] == '-')
			continue; /* an earlier branch of git, such as @{-1} */
		if (uses_item && is_count(word, at))
			continue; /* of a regular expression, or git's @{1} */
		if (refuse_unsupported(at, err) < 0)
			return -EINVAL;
		if (kind == ARGUMENT || p == NO_PLACEHOLDER)
			continue;
		/* Unlike ${1%.*}, an argument is right for ./a, and is checked for collisions. */
		if (kind == COMMAND_TEXT && p != WHOLE_ITEM)
			return err_set_hinted(
				err, -EINVAL,
				ERR_TEXT("%s is not replaced in the text of -c", forms[p].text),
				"pass it as an argument, as in: -c 'COMMAND \"$1\" \"$2\"' %s",
				forms[p].text);
		if (kind == PROBE_TEXT || is_joined(word, (size_t)(at - word)))
			return err_set_hinted(err, -EINVAL,
					      ERR_TEXT("%s is not replaced in the text of %s",
						       forms[p].text,
						       kind == PROBE_TEXT ? "--on-crash" : "-c"),
					      "write %s for it", forms[p].in_bash);
	}
	return 0;
}

int placeholders_check_command(const char *text, char *const *args, struct err *err)
{
	bool uses_item = text != NULL && has_first_parameter(text);

	for (char *const *arg = args; *arg != NULL; arg++)
		uses_item |= placeholders_occur(*arg) || has_first_parameter(*arg);
	for (; *args != NULL; args++) {
		if (span_list_has("::: :::+ :::: ::::+", span_str(*args)))
			return err_set_hinted(
				err, -EINVAL,
				ERR_TEXT("%s of GNU parallel is not supported", *args),
				"give the items on standard input, as in: "
				"printf '%%s\\n' ITEM... | once each PREFIX -- COMMAND");
		if (check_word(*args, ARGUMENT, uses_item, err) < 0)
			return -EINVAL;
	}
	return text == NULL ? 0 : check_word(text, COMMAND_TEXT, uses_item, err);
}

int placeholders_check_probe(const char *text, struct err *err)
{
	return check_word(text, PROBE_TEXT, has_first_parameter(text), err);
}

/* --- The list. */

/* Return whether a placeholder leaves nothing of the item's file name, as {.} does of ./.env. */
static bool gives_empty_name(enum placeholder p, const char *item)
{
	const struct span value = value_of(p, item);

	return p != DIRECTORY && value.len < strlen(item) && path_last(value).len == 0;
}

static int check_names(enum placeholder p, const struct item_list *list, struct err *err)
{
	for (size_t i = 0; i < list->count; i++)
		if (gives_empty_name(p, list->items[i].text))
			return err_set_hinted(
				err, -EBADMSG,
				ERR_TEXT("%s gives an empty name for the item %s", forms[p].text,
					 list->items[i].text),
				"the command could act on a whole directory; use {}, or correct or "
				"remove that item");
	return 0;
}

static bool is_used(enum placeholder p, char *const *args)
{
	for (; *args != nullptr; args++)
		for (const char *at = strchr(*args, '{'); at != NULL; at = strchr(at + 1, '{'))
			if (placeholder_at(*args, at) == p)
				return true;
	return false;
}

/* Set the flag of each placeholder in a word whose values must differ among the items. */
static void note_distinct(const char *word, bool must_differ[static NO_PLACEHOLDER])
{
	bool has_directory = false; /* {//} has occurred in the current path */

	for (const char *at = word; *at != '\0'; at++) {
		const enum placeholder p = placeholder_at(word, at);

		if (p == DIRECTORY)
			has_directory = true;
		else if (isspace((uint8_t)*at))
			has_directory = false;
		else if (has_directory && p == BASE_WITHOUT_EXTENSION)
			must_differ[WITHOUT_EXTENSION] = true; /* which equals {//}/{/.} */
		else if (has_directory && p == BASE_NAME)
			continue; /* {//}/{/} is the whole item */
		else if (p != WHOLE_ITEM && p != NO_PLACEHOLDER)
			must_differ[p] = true;
	}
}

static int check_distinct(enum placeholder p, const struct item_list *list, struct err *err)
{
	struct map firsts; /* by value, the index of the first item that gives it */
	int r = 0;

	map_init(&firsts, 0);
	for (size_t i = 0; i < list->count && r == 0; i++) {
		const char *item = list->items[i].text;
		const struct span value = value_of(p, item);

		if (!map_add(&firsts, value, i))
			r = err_set_hinted(
				err, -EBADMSG,
				ERR_TEXT("two items give the same %s: %s and %s", forms[p].text,
					 list->items[*map_find(&firsts, value)].text, item),
				"one could overwrite the other's file; use {} or, if that cannot "
				"happen, -c with %s",
				forms[p].in_bash);
	}
	map_release(&firsts);
	return r;
}

int placeholders_check_list(char *const *args, const struct item_list *list, struct err *err)
{
	bool must_differ[NO_PLACEHOLDER] = {};

	for (enum placeholder p = WHOLE_ITEM; p < NO_PLACEHOLDER; p++)
		if (is_used(p, args) && check_names(p, list, err) < 0)
			return -EBADMSG;
	for (; *args != NULL; args++)
		note_distinct(*args, must_differ);
	for (enum placeholder p = WHOLE_ITEM; p < NO_PLACEHOLDER; p++)
		if (must_differ[p] && check_distinct(p, list, err) < 0)
			return -EBADMSG;
	return 0;
}
