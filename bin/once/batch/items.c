/*
 * Parses the list of a batch, and derives the key and the command of each item.
 *
 * A list may have millions of items, and the process forks for each flush, so the list is kept
 * small: the items point into the input, and a sorted array takes the place of a hash table.
 */
#include "bin/once/batch/items.h"

#include <errno.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/invisible.h"
#include "base/mem.h"
#include "base/redact.h"
#include "base/text.h"
#include "base/utf8.h"
#include "codec/hash/sha256.h"
#include "codec/hex.h"
#include "bin/once/batch/placeholders.h"
#include "bin/once/record/assumption.h"

#include "base/banned.h"

/* --- The list. */

const char *item_shorten(struct span text, size_t size_max, struct arena *arena)
{
	size_t kept = size_max - ITEM_HASH_DIGITS - 1;
	uint8_t sum[SHA256_BYTES];
	struct sha256 hash;
	char *name;

	if (text.len <= size_max)
		return text.data;
	while (kept > 0 && ((uint8_t)text.data[kept] & 0xc0) == 0x80)
		kept--; /* do not split a character of UTF-8 */
	hash = sha256_start();
	sha256_add(&hash, text);
	sha256_end(&hash, sum);
	name = arena_zalloc(arena, size_max + 1, 1);
	memcpy(name, text.data, kept);
	name[kept] = '#';
	hex_encode(span_of(sum, ITEM_HASH_DIGITS / 2), name + kept + 1);
	return name;
}

/* Add an item that lies in list->input, and overwrite its separator with a NUL. */
static void add_item(struct item_list *list, size_t *cap, struct span text, const char *prefix)
{
	if (text.len == 0)
		return;
	list->input.data[(size_t)(text.data - list->input.data) + text.len] = '\0';
	list->items = mem_room(list->items, list->count, cap, sizeof(list->items[0]));
	list->items[list->count++] =
		(struct batch_item){ .text = text.data,
				     .name = item_shorten(text, LIMIT_NAME_BYTES - strlen(prefix),
							  &list->names) };
}

/* Name the first character of a text if it is a blank or invisible, and otherwise return NULL. */
static const char *name_padding(struct span text)
{
	if (text.data[0] == ' ')
		return "a space";
	return text.data[0] == '\t' ? "a tab" : invisible_name(text);
}

/* Return the last character of UTF-8, or else the last byte. */
static struct span last_character(struct span text)
{
	for (size_t size = 2; size <= 4 && size <= text.len; size++)
		if (utf8_length(span_from(text, text.len - size)) == size)
			return span_from(text, text.len - size);
	return span_from(text, text.len - 1);
}

/*
 * The message omits the line, which may have a password. The filter must drop all that split_lines
 * drops, because -0 keeps it, and done items would then run again under new keys. So they would
 * if a following <FILE reached only the filter's last command, hence the parentheses.
 */
static int refuse_line(uint64_t number, enum text_encoding encoding, const char *problem,
		       const char *remedy, struct err *err)
{
	return err_set_hinted(err, -EBADMSG, ERR_TEXT("line %" PRIu64 " %s", number, problem),
			      "%s; a corrected line is a new item, and runs again; to finish a "
			      "batch that began with such lines, or to keep them, pass the list "
			      "through (%ssed 's/^\\xef\\xbb\\xbf//; s/\\r*$//; /^\\s*$/d' | "
			      "tr '\\n' '\\0'), and add -0",
			      remedy, encoding == TEXT_BYTES ? "" : "iconv -f UTF-16 -t UTF-8 | ");
}

/* Return whether a text starts with a port, which the rest of a URL or another column follows. */
static bool starts_with_port(const char *text)
{
	const size_t digits = strspn(text, "0123456789");

	return digits > 0 && digits <= strlen("65535") && strchr("/?#,;:|')", text[digits]) != NULL;
}

/* Return whether the authority of a URL starts with USER:PASSWORD@. */
static bool starts_with_login(const char *authority)
{
	const char *colon = authority + strcspn(authority, ":/?#[,|\" \t");
	size_t size;

	if (*colon != ':' || starts_with_port(colon + 1))
		return false;
	size = strcspn(colon + 1, "@\" \t");
	return size > 0 && colon[1 + size] == '@';
}

/*
 * Return whether a line has a URL with a password. redact_has_password would refuse ordinary rows,
 * because it takes the '@' of any later column for the end of a password.
 */
static bool has_password(const char *line)
{
	const char *first = strstr(line, "://");

	if (first == NULL)
		return false;
	for (const char *at = first; at != NULL; at = strstr(at + 1, "://"))
		if (starts_with_login(at + strlen("://")))
			return true;
	for (const char *at = strpbrk(first, "?&"); at != NULL; at = strpbrk(at + 1, "?&")) {
		const size_t size = redact_password_name_size(at + 1);
		const char *equals = at + 1 + size;

		if (size > 0 && strcspn(equals + 1, "&\" \t") > 0)
			return true;
	}
	return false;
}

/*
 * Refuse a line that is unfit to be a key. Padding changes when another row gets wider, and every
 * item would then run again. Trimming it would do the same to a batch that began with it.
 */
static int check_line(struct span line, uint64_t number, enum text_encoding encoding,
		      struct err *err)
{
	const bool has_empty_last_column = line.data[line.len - 1] == '\t';
	const char *first = name_padding(line);
	const char *last = has_empty_last_column ? NULL : name_padding(last_character(line));

	if (first != NULL || last != NULL)
		return refuse_line(number, encoding,
				   first != NULL ? ERR_TEXT("starts with %s", first)
						 : ERR_TEXT("ends with %s", last),
				   "remove that padding (psql omits it with -At)", err);
	if (line.data[0] == '#')
		return refuse_line(number, encoding, "starts with #",
				   "a list has no comments; remove them, as with grep -v '^#'",
				   err);
	if (has_password(line.data))
		return refuse_line(
			number, encoding, "has a URL with a password, which would be stored",
			"let the command read the password from a file or a variable", err);
	return 0;
}

static int split_lines(struct item_list *list, const char *prefix, struct err *err)
{
	enum text_encoding encoding = TEXT_BYTES;
	int r = text_detect(buf_span(&list->input), &encoding, err);
	struct text_lines lines;
	struct span line;
	size_t cap = 0;

	if (r == 0)
		r = text_decode(&list->input, err);
	lines = text_lines_of(buf_span(&list->input));
	while (r == 0 && text_lines_next(&lines, &line)) {
		if (span_trim(line).len == 0)
			continue;
		add_item(list, &cap, line, prefix); /* this also terminates the line */
		r = check_line(line, lines.number, encoding, err);
	}
	return r;
}

static int split_at_nuls(struct item_list *list, const char *prefix, struct err *err)
{
	struct span rest = buf_span(&list->input), text;
	size_t cap = 0;

	if (span_find(rest, '\0') == rest.len && span_find(rest, '\n') < rest.len)
		return err_set_hinted(err, -EBADMSG, "it has a newline, but no NUL",
				      "omit -0, or end each item with NUL, as find -print0 does");
	while (rest.len > 0 && span_cut(&rest, '\0', &text))
		add_item(list, &cap, text, prefix);
	return 0;
}

/* Order indexes by the names of their items, and equal names by their position in the input. */
static int compare_indexes(const void *left, const void *right, void *arg)
{
	const uint32_t a = *(const uint32_t *)left, b = *(const uint32_t *)right;
	const struct batch_item *items = arg;
	const int order = strcmp(items[a].name, items[b].name);

	return order != 0 ? order : (a > b) - (a < b);
}

static void sort_by_name(struct item_list *list)
{
	for (size_t i = 0; i < list->count; i++)
		list->by_name[i] = (uint32_t)i;
	qsort_r(list->by_name, list->count, sizeof(list->by_name[0]), compare_indexes, list->items);
}

/* Keep only the first of the items that have the same name. by_name must be sorted. */
static void remove_duplicates(struct item_list *list)
{
	size_t kept = 0;

	for (size_t i = 1; i < list->count; i++) {
		struct batch_item *item = &list->items[list->by_name[i]];

		if (strcmp(item->name, list->items[list->by_name[i - 1]].name) == 0)
			item->text = NULL;
	}
	for (size_t i = 0; i < list->count; i++)
		if (list->items[i].text != NULL)
			list->items[kept++] = list->items[i];
	list->duplicate_count = list->count - kept;
	list->count = kept;
	if (list->duplicate_count > 0)
		sort_by_name(list);
}

int items_parse(struct item_list *list, struct buf *input, bool is_zero, const char *prefix,
		struct err *err)
{
	int r;

	*list = (struct item_list){ .input = *input };
	*input = (struct buf){ 0 };
	if (is_zero)
		r = split_at_nuls(list, prefix, err);
	else
		r = split_lines(list, prefix, err);
	if (r < 0)
		return r;
	list->by_name = mem_zalloc(list->count + 1, sizeof(list->by_name[0]));
	sort_by_name(list);
	remove_duplicates(list);
	list->state_counts[ITEM_NEW] = list->count;
	return 0;
}

void items_release(struct item_list *list)
{
	mem_free(list->items);
	mem_free(list->by_name);
	buf_release(&list->input);
	arena_release(&list->names);
}

struct batch_item *items_find(const struct item_list *list, const char *name)
{
	size_t low = 0, high = list->count;

	while (low < high) {
		const size_t middle = low + (high - low) / 2;
		struct batch_item *item = &list->items[list->by_name[middle]];
		const int order = strcmp(name, item->name);

		if (order == 0)
			return item;
		if (order < 0)
			high = middle;
		else
			low = middle + 1;
	}
	return NULL;
}

void items_set_state(struct item_list *list, struct batch_item *item, enum item_state state)
{
	list->state_counts[item->state]--;
	list->state_counts[state]++;
	item->state = (uint8_t)state;
}

size_t items_count_deliveries(const struct item_list *list, enum item_delivery delivery)
{
	size_t count = 0;

	for (size_t i = 0; i < list->count; i++)
		if (list->items[i].state == ITEM_DONE && list->items[i].delivery == delivery)
			count++;
	return count;
}

/* --- The call of an item. */

/* Return the operands with the item in its place. For the text of -c, it comes first. */
static char **arguments_of(const struct item_template *t, const struct batch_item *item,
			   struct arena *arena)
{
	char *const *words = t->call->argv;
	bool is_placed = t->text != NULL;
	size_t count = 0;
	char **args;

	while (words[count] != NULL)
		count++;
	args = arena_zalloc(arena, count + 2, sizeof(args[0]));
	count = 0;
	if (is_placed)
		args[count++] = arena_copy(arena, span_str(item->text));
	for (; *words != NULL; words++) {
		const bool has_placeholder = placeholders_occur(*words);

		args[count++] =
			has_placeholder ? placeholders_replace(*words, item->text, arena) : *words;
		is_placed |= has_placeholder;
	}
	if (!is_placed)
		args[count] = arena_copy(arena, span_str(item->text));
	return args;
}

static uint64_t fingerprint_of(const struct item_template *t, char *const *args)
{
	return command_fingerprint_of_key(t->text, args, t->match, SPAN_LITERAL(""));
}

uint64_t item_fingerprint(const struct item_template *t, const struct batch_item *item,
			  struct arena *arena)
{
	arena_reset(arena);
	return fingerprint_of(t, arguments_of(t, item, arena));
}

bool item_is_exempt(const struct item_template *t, const struct batch_item *item)
{
	const struct opt_texts *patterns = t->call->run.exemptions;

	for (size_t i = 0; i < patterns->count; i++)
		if (fnmatch(patterns->items[i], item->text, 0) == 0)
			return true;
	return false;
}

bool item_is_assumed_done(const struct item_template *t, const struct batch_item *item)
{
	return assumption_of_suffix(&t->call->run, item->name) == ASSUMPTION_DONE;
}

bool item_is_unnamed(const struct item_template *t, const struct batch_item *item)
{
	return assumption_is_given(&t->call->run) && item->state != ITEM_DONE &&
	       item->state != ITEM_ANSWERED && !item_is_assumed_done(t, item);
}

const struct batch_item *items_find_unnamed(const struct item_template *t,
					    const struct item_list *list)
{
	for (size_t i = 0; i < list->count; i++)
		if (item_is_unnamed(t, &list->items[i]))
			return &list->items[i];
	return NULL;
}

bool item_is_relative_path(const struct batch_item *item)
{
	return item->text[0] != '/' && lstat(item->text, &(struct stat){ 0 }) == 0;
}

void item_open_call(const struct item_template *t, const struct batch_item *item,
		    struct once_call *call)
{
	const struct once_run *common = &t->call->run;
	struct arena texts = ARENA_INIT;
	const char *key = arena_join(&texts, common->key, item->name, "");
	char **args = arguments_of(t, item, &texts);

	*call = *t->call; /* the list of variables is only borrowed */
	call->print = fingerprint_of(t, args);
	call->argv = t->text == NULL ? args : command_for_text(&texts, t->text, "bash", args);
	call->is_exempt = item_is_exempt(t, item);
	call->directory = item_is_relative_path(item) ? t->directory : NULL;
	once_run_init(&call->run, common->options, common->store, key);
	call->run.exemptions = common->exemptions;
	call->run.assumed = common->assumed;
	call->run.texts = texts;
}
