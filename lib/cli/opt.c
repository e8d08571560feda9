/*
 * Parses the options and operands of a verb.
 *
 * Long names must match exactly, because an abbreviation in a script could become ambiguous in a
 * later release. Operands and options may be mixed. The last value of a repeated option wins,
 * except for OPT_TEXTS.
 */
#include "cli/opt.h"

#include <errno.h>
#include <string.h>

#include "base/assert.h"
#include "base/err.h"
#include "base/num.h"
#include "base/redact.h"
#include "base/span.h"
#include "cli/opt_help.h"
#include "cli/opt_parse.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	OPTIONS_MAX = 128 /* per verb */
};

const struct opt *opt_find(const struct opt_verb *verb, struct span name)
{
	for (const struct opt *o = verb->options; o->name != NULL; o++)
		if (span_equal(span_str(o->name), name))
			return o;
	return NULL;
}

const struct opt *opt_find_letter(const struct opt_verb *verb, char letter)
{
	for (const struct opt *o = verb->options; o->name != NULL; o++)
		if (o->letter == letter)
			return o;
	return NULL;
}

static int parse_char(const char *text, char *out)
{
	static const struct {
		const char *text;
		char c;
	} spelt[] = { { "\\t", '\t' }, { "\\n", '\n' }, { "\\0", '\0' }, { "\\\\", '\\' } };

	for (size_t i = 0; i < sizeof(spelt) / sizeof(spelt[0]); i++)
		if (strcmp(text, spelt[i].text) == 0) {
			*out = spelt[i].c;
			return 0;
		}
	if (strlen(text) != 1)
		return -EINVAL;
	*out = text[0];
	return 0;
}

static int parse_choice(const struct opt *o, const char *text, int *out)
{
	for (int i = 0; o->choices[i] != NULL; i++)
		if (strcmp(o->choices[i], text) == 0) {
			*out = i;
			return 0;
		}
	return -EINVAL;
}

static int add_text(struct opt_texts *texts, const char *text)
{
	if (texts->count == OPT_TEXTS_MAX)
		return -ENOSPC;
	texts->items[texts->count++] = text;
	return 0;
}

static int parse_fd(const char *text, int *out)
{
	uint64_t number;
	int r = num_parse(span_str(text), 1, INT32_MAX, &number);

	if (r == 0)
		r = fd_keep_private((int)number);
	if (r < 0)
		return -EINVAL;
	*out = r;
	return 0;
}

/* Strip the optional percent sign from a PERCENT argument. */
static struct span number_of(const struct opt *o, const char *text)
{
	struct span number = span_str(text);

	if (strcmp(o->argument, "PERCENT") == 0 && span_ends(number, SPAN_LITERAL("%")))
		number.len--;
	return number;
}

static int store(const struct opt *o, void *config, const char *text)
{
	void *target = (char *)config + o->offset;

	switch (o->kind) {
	case OPT_FLAG:
		*(int *)target = o->value;
		return 0;
	case OPT_TEXT:
		if (o->validate != NULL && o->validate(text) != NULL)
			return -EINVAL;
		*(const char **)target = text;
		return 0;
	case OPT_CHAR:
		return parse_char(text, target);
	case OPT_NUMBER:
		return num_parse(number_of(o, text), o->min, o->max, target);
	case OPT_DECIMAL:
		return num_parse_decimal(number_of(o, text), o->min, o->max, target);
	case OPT_SIZE:
		return num_parse_size(span_str(text), o->min, o->max, target);
	case OPT_DURATION:
		return num_parse_duration(span_str(text), o->min, o->max, target);
	case OPT_SECONDS:
		return num_parse_seconds(span_str(text), o->min, o->max, target);
	case OPT_CHOICE:
		return parse_choice(o, text, target);
	case OPT_FD:
		return parse_fd(text, target);
	case OPT_TEXTS:
		return add_text(target, text);
	}
	assert(o->kind <= OPT_FD); /* every kind has returned above */
	return -EINVAL;
}

/* Format a bound in the syntax of the option's argument. */
static const char *bound(const struct opt *o, uint64_t value, char text[static NUM_TEXT_BYTES])
{
	if (o->kind == OPT_DURATION || o->kind == OPT_SECONDS)
		return num_duration_text(value, text);
	if (o->kind == OPT_SIZE)
		return num_size_text(value, text);
	if (o->kind == OPT_DECIMAL)
		(void)snprintf(text, NUM_TEXT_BYTES, "%g", (double)value / 1000);
	else
		text[num_put(value, text)] = '\0';
	return text;
}

static enum exit_code refuse_value(const struct opt *o, int error, const char *text,
				   struct err *err)
{
	static const char *const wanted[] = {
		[OPT_FLAG] = "nothing",
		[OPT_TEXT] = "text",
		[OPT_CHAR] = "a single character",
		[OPT_NUMBER] = "a number",
		[OPT_DECIMAL] = "a number with up to three decimals",
		[OPT_SIZE] = "a size such as 64K or 2G",
		[OPT_DURATION] = "a duration such as 500ms or 10s",
		[OPT_SECONDS] = "a duration such as 500ms or 10s",
		[OPT_CHOICE] = "a known name",
		[OPT_FD] = "an open file descriptor",
		[OPT_TEXTS] = "accepted: the option is repeated too often",
	};
	char names[LIMIT_ERR_BYTES] = "", min[NUM_TEXT_BYTES], max[NUM_TEXT_BYTES];
	size_t used = 0;

	if (error == -ERANGE)
		err_set(err, error, "--%s %s: must be %s to %s", o->name, text,
			bound(o, o->min, min), bound(o, o->max, max));
	else if (o->kind == OPT_CHOICE) {
		for (int i = 0; o->choices[i] != NULL && used < sizeof(names); i++)
			used += (size_t)snprintf(names + used, sizeof(names) - used, "%s%s",
						 i == 0 ? "" : ", ", o->choices[i]);
		err_set(err, error, "--%s %s: must be one of %s", o->name, text, names);
	} else if (o->validate != NULL)
		err_set(err, error, "--%s %s: %s", o->name, redact_address(span_str(text)).text,
			o->validate(text));
	else
		err_set(err, error, "--%s %s: not %s", o->name, text, wanted[o->kind]);
	return EXIT_USAGE;
}

/* The state of the parser within argv. */
struct cursor {
	char **argv;
	int argc;
	int at;
	size_t replaced; /* number of operands that options have replaced */
	bool is_given[OPTIONS_MAX]; /* by index in the option table */
};

/* Store option o. Its argument is attached or, if that is NULL, the next word. */
static enum exit_code parse_argument(const struct opt_verb *verb, const struct opt *o,
				     const char *attached, struct cursor *c, struct err *err)
{
	const char *text = attached;
	int r;

	if (o->kind == OPT_FLAG)
		text = NULL;
	else if (text == NULL) {
		if (c->at >= c->argc) {
			err_set(err, -EINVAL, "--%s: missing argument %s", o->name, o->argument);
			return EXIT_USAGE;
		}
		text = c->argv[c->at++];
	}
	assert(o - verb->options < OPTIONS_MAX);
	c->is_given[o - verb->options] = true;
	c->replaced += o->is_operand;
	r = store(o, verb->config, text);
	return r < 0 ? refuse_value(o, r, text, err) : EXIT_YES;
}

static enum exit_code parse_long(const struct opt_verb *verb, const char *word, struct cursor *c,
				 struct err *err)
{
	struct span all = span_str(word), name;
	const char *attached = NULL;
	const struct opt *o;

	name = span_of(all.data, span_find(all, '='));
	if (name.len < all.len)
		attached = word + name.len + 1;
	o = opt_find(verb, name);
	if (o == NULL) {
		const char *near = opt_nearest(verb, name);

		err_set(err, -EINVAL, "unknown option --%.*s%s%s", (int)name.len, name.data,
			near == NULL ? "" : ": did you mean --", near == NULL ? "" : near);
		return EXIT_USAGE;
	}
	if (o->kind == OPT_FLAG && attached != NULL) {
		err_set(err, -EINVAL, "--%s: takes no argument", o->name);
		return EXIT_USAGE;
	}
	return parse_argument(verb, o, attached, c, err);
}

static enum exit_code parse_letters(const struct opt_verb *verb, const char *word, struct cursor *c,
				    struct err *err)
{
	enum exit_code code = EXIT_YES;

	while (*word != '\0' && code == EXIT_YES) {
		char letter = *word++;
		const struct opt *o = opt_find_letter(verb, letter);

		if (o == NULL) {
			err_set(err, -EINVAL, "unknown option -%c", letter);
			return EXIT_USAGE;
		}
		code = parse_argument(verb, o, *word == '\0' ? NULL : word, c, err);
		if (o->kind != OPT_FLAG)
			return code;
	}
	return code;
}

/* Return whether word, which followed a dash, is a negative number and not an option letter. */
static bool is_number(const struct opt_verb *verb, const char *word)
{
	return word[0] >= '0' && word[0] <= '9' && opt_find_letter(verb, word[0]) == NULL;
}

/*
 * Check the operands before "--". If there are any, all those that precede the command must be
 * present, so that the command's words are not mistaken for them.
 */
static enum exit_code check_end(const struct opt_verb *verb, size_t count, struct err *err)
{
	if (count == 0 || count + 1 >= verb->command_at)
		return EXIT_YES;
	err_set(err, -EINVAL, "missing operand before --: expected %s", verb->operands);
	return EXIT_USAGE;
}

const struct opt *opt_question(const struct opt_verb *verb)
{
	for (const struct opt *o = verb->options; o->name != NULL; o++)
		if (o->answer != NULL && *(const int *)((const char *)verb->config + o->offset))
			return o;
	return NULL;
}

static enum exit_code check_operand_count(const struct opt_verb *verb, size_t count,
					  struct err *err)
{
	if (count >= verb->operands_min && count <= verb->operands_max)
		return EXIT_YES;
	err_set(err, -EINVAL,
		count < verb->operands_min ? "missing operand: expected %s%s%s"
					   : "too many operands: expected %s%s%s",
		verb->operands[0] == '\0' ? "none" : verb->operands,
		verb->instead != NULL ? ": " : "", verb->instead != NULL ? verb->instead : "");
	return EXIT_USAGE;
}

/* Return whether option a cannot be combined with option b. */
static bool is_conflict(const struct opt *a, const struct opt *b)
{
	struct span rest = span_str(a->conflicts == NULL ? "" : a->conflicts), name;

	while (span_word(&rest, &name))
		if (span_equal(name, span_str(b->name)))
			return true;
	/* The flag and the other option would overwrite each other. */
	return a->kind == OPT_FLAG && a->offset == b->offset &&
	       (b->kind != OPT_FLAG || a->value != b->value);
}

static enum exit_code check_conflicts(const struct opt_verb *verb, const struct cursor *c,
				      struct err *err)
{
	for (const struct opt *a = verb->options; a->name != NULL; a++) {
		struct span rest = span_str(a->conflicts == NULL ? "" : a->conflicts), name;

		while (span_word(&rest, &name))
			assert(opt_find(verb, name) != NULL);
		if (!c->is_given[a - verb->options])
			continue;
		for (const struct opt *b = verb->options; b->name != NULL; b++)
			if (c->is_given[b - verb->options] && is_conflict(a, b)) {
				err_set(err, -EINVAL, "--%s cannot be used with --%s", a->name,
					b->name);
				return EXIT_USAGE;
			}
	}
	return EXIT_YES;
}

enum exit_code opt_parse(const struct opt_verb *verb, int argc, char **argv,
			 struct opt_operands *operands_out, struct err *err)
{
	struct cursor c = { .argv = argv, .argc = argc, .at = 0 };
	enum exit_code code = EXIT_YES;
	bool is_ended = false;
	size_t count = 0;

	while (c.at < argc && code == EXIT_YES) {
		char *word = argv[c.at++];

		if (is_ended || word[0] != '-' || word[1] == '\0' || is_number(verb, word + 1)) {
			argv[count++] = word;
			is_ended = is_ended || count + c.replaced == verb->command_at;
		} else if (strcmp(word, "--") == 0) {
			is_ended = true;
			code = check_end(verb, count, err);
		} else if (word[1] == '-') {
			code = parse_long(verb, word + 2, &c, err);
		} else {
			code = parse_letters(verb, word + 1, &c, err);
		}
	}
	if (code == EXIT_YES)
		code = check_conflicts(verb, &c, err);
	if (code == EXIT_YES && opt_question(verb) == NULL)
		code = check_operand_count(verb, count, err);
	if (code != EXIT_YES)
		return code;
	if (count < (size_t)argc)
		argv[count] = NULL; /* otherwise argv[argc] is already NULL */
	*operands_out = (struct opt_operands){ .items = argv, .count = count };
	return EXIT_YES;
}
