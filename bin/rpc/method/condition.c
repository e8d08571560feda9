/*
 * Parses and evaluates the conditions with which rpc.conf(5) restricts the arguments of a call and
 * the fields of a webhook, such as "stage in staging production".
 *
 * A regular expression is validated when it is parsed, and compiled again for each call.
 */
#include "bin/rpc/method/condition.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "codec/regex.h"
#include "core/txn/command_words.h"
#include "codec/ini_syntax.h"

#include "base/banned.h"

#define FORMS "NAME any, NAME is TEXT, NAME in WORD... or NAME matches REGEX"

/* Parse a condition's name and its suffix, which is "?", "..." or nothing. */
static int parse_name(struct condition *c, struct span name, struct arena *a, struct err *err)
{
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				      "0123456789._-";

	c->is_optional = span_ends(name, SPAN_LITERAL("?"));
	c->is_rest = span_ends(name, SPAN_LITERAL("..."));
	if (c->is_rest)
		name.len -= sizeof("...") - 1;
	else if (c->is_optional)
		name.len -= sizeof("?") - 1;
	c->name = arena_copy(a, name);
	if (name.len == 0 || name.len > CONDITION_NAME_BYTES ||
	    strspn(c->name, allowed) != name.len || c->name[name.len - 1] == '.')
		return err_set(err, -EINVAL,
			       "a name must be 1 to %d letters, digits, \".\", \"-\" and \"_\", "
			       "optionally followed by \"?\" or \"...\"",
			       CONDITION_NAME_BYTES);
	return 0;
}

static int parse_words(struct condition *c, struct arena *a, struct err *err)
{
	struct command_words words;

	if (command_words_split(c->operand, a, &words, NULL) < 0)
		return err_set(err, -EINVAL,
			       "expected 1 to %d words with balanced quotes, of which the first is "
			       "not empty",
			       COMMAND_WORDS_MAX);
	c->words = words.items;
	c->word_count = words.count;
	return 0;
}

int condition_parse(struct condition *out, const char *text, struct arena *a, struct err *err)
{
	static const char *const operators[] = { [CONDITION_ANY] = "any",
						 [CONDITION_IS] = "is",
						 [CONDITION_IN] = "in",
						 [CONDITION_MATCHES] = "matches" };
	struct span rest = span_str(text), name, operator_word;
	struct condition c = { .kind = CONDITION_ANY };
	size_t kind = 0;
	bool has_operand, needs_operand;
	int r;

	if (!span_word(&rest, &name) || !span_word(&rest, &operator_word))
		return err_set(err, -EINVAL, "expected " FORMS);
	while (kind <= CONDITION_MATCHES && !span_equal(operator_word, span_str(operators[kind])))
		kind++;
	rest = span_trim(rest);
	if (kind > CONDITION_MATCHES) /* an unknown operator */
		return err_set(err, -EINVAL, "expected " FORMS);
	has_operand = rest.len > 0;
	needs_operand = kind != CONDITION_ANY;
	if (has_operand != needs_operand)
		return err_set(err, -EINVAL, "expected " FORMS);
	/* Quotes are removed only from the words after `in`. */
	if (kind != CONDITION_IN && ini_syntax_is_quoted(rest))
		return err_set_hinted(err, -EINVAL, "the quotes would be part of the value",
				      "remove them");
	c.kind = (enum condition_kind)kind;
	c.operand = arena_copy(a, rest);
	r = parse_name(&c, name, a, err);
	if (r == 0 && c.kind == CONDITION_IN)
		r = parse_words(&c, a, err);
	if (r == 0 && c.kind == CONDITION_MATCHES)
		r = regex_check(c.operand, err);
	if (r == 0)
		*out = c;
	return r;
}

static bool is_listed(const struct condition *c, struct span value)
{
	for (size_t i = 0; i < c->word_count; i++)
		if (span_equal(value, span_str(c->words[i])))
			return true;
	return false;
}

/* Check several values, and store the index of the first one that is refused. */
static int check_values(const struct condition *c, const struct span *values, size_t count,
			size_t *index_out, struct err *err)
{
	struct err exceeded_limit;
	int r;

	for (size_t i = 0; i < count; i++) {
		*index_out = i;
		if (values[i].len > 0 && memchr(values[i].data, '\0', values[i].len) != NULL)
			return err_set(err, -EACCES, "%s must not contain a NUL byte", c->name);
		if (c->kind == CONDITION_IS && !span_equal(values[i], span_str(c->operand)))
			return err_set(err, -EACCES, "%s must be %s", c->name, c->operand);
		if (c->kind == CONDITION_IN && !is_listed(c, values[i]))
			return err_set(err, -EACCES, "%s must be one of: %s", c->name, c->operand);
	}
	if (c->kind != CONDITION_MATCHES)
		return 0;
	r = regex_match_whole(c->operand, values, count, index_out, &exceeded_limit);
	if (r < 0)
		return err_set(err, -EACCES, "matching %s exceeded %s", c->name,
			       exceeded_limit.text);
	if (r == 1)
		return 0; /* all values match */
	return err_set(err, -EACCES, "%s must match %s", c->name, c->operand);
}

int condition_check(const struct condition *c, struct span value, struct err *err)
{
	size_t index;

	return check_values(c, &value, 1, &index, err);
}

static bool begins_with_dash(const char *pattern)
{
	if (pattern[0] == '^')
		return pattern[1] == '-';
	return pattern[0] == '-';
}

/* Refuse values that a command could take for options, unless the condition spells out the dash. */
static int check_dashes(const struct condition *c, const struct span *values, size_t count,
			size_t *index_out, struct err *err)
{
	if (c->kind == CONDITION_IS || c->kind == CONDITION_IN)
		return 0; /* the condition lists the exact values */
	if (begins_with_dash(c->operand))
		return 0;
	for (*index_out = 0; *index_out < count; ++*index_out)
		if (span_starts(values[*index_out], SPAN_LITERAL("-")))
			return err_set(err, -EACCES, "%s must not start with \"-\"", c->name);
	return 0;
}

int conditions_check_order(struct conditions list, struct err *err)
{
	for (size_t i = 1; i < list.count; i++) {
		const struct condition *before = &list.items[i - 1], *c = &list.items[i];

		if (before->is_rest)
			return err_set(err, -EINVAL, "%s... must be the last argument",
				       before->name);
		if (before->is_optional && !c->is_optional && !c->is_rest)
			return err_set(err, -EINVAL,
				       "the required argument %s cannot follow the optional %s",
				       c->name, before->name);
	}
	return 0;
}

static bool has_excess_arguments(struct conditions list, size_t count)
{
	return count > list.count && !list.items[list.count - 1].is_rest;
}

/*
 * Check that `count` arguments cover all required conditions, and that each argument has a
 * condition. Return 0, or -EACCES with the method's usage.
 */
static int check_count(struct conditions list, size_t count, struct err *err)
{
	struct buf usage = BUF_INIT(list.count * (CONDITION_NAME_BYTES + 8));
	/* Required arguments come first, so only the first absent one needs to be checked. */
	bool is_missing =
		count < list.count && !list.items[count].is_optional && !list.items[count].is_rest;

	if (list.count == 0)
		return count == 0 ? 0 : err_set(err, -EACCES, "the method accepts no arguments");
	if (!is_missing && !has_excess_arguments(list, count))
		return 0;
	conditions_write_usage(list, &usage);
	if (is_missing)
		(void)err_set(err, 0, "argument %zu is missing; expected: %s", count + 1,
			      usage.data);
	else
		(void)err_set(err, 0, "too many arguments; expected: %s", usage.data);
	buf_release(&usage);
	return -EACCES;
}

int conditions_check_arguments(struct conditions list, struct span arguments, size_t count,
			       struct err *err)
{
	struct span *values;
	int r = check_count(list, count, err);

	if (r < 0 || count == 0)
		return r;
	values = mem_zalloc(count, sizeof(values[0]));
	for (size_t i = 0; i < count; i++)
		(void)span_cut(&arguments, '\0', &values[i]); /* there are count strings */
	for (size_t i = 0; r == 0 && i < list.count && i < count; i++) {
		const struct condition *c = &list.items[i];
		size_t refused_index = 0; /* among the values that this condition covers */
		size_t covered = c->is_rest ? count - i : 1; /* NAME... covers all that remain */

		r = check_values(c, values + i, covered, &refused_index, err);
		if (r == 0)
			r = check_dashes(c, values + i, covered, &refused_index, err);
		if (r < 0)
			(void)err_wrap(err, r, "argument %zu", i + refused_index + 1);
	}
	mem_free(values);
	return r;
}

void conditions_write_usage(struct conditions list, struct buf *out)
{
	for (size_t i = 0; i < list.count; i++) {
		const struct condition *c = &list.items[i];

		if (i > 0)
			buf_add_char(out, ' ');
		if (c->is_optional || c->is_rest)
			buf_addf(out, "[%s%s]", c->name, c->is_rest ? "..." : "");
		else
			buf_add(out, span_str(c->name));
	}
}
