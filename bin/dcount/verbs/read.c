/*
 * Implements the verbs that read counters: dcount get, list and watch.
 */
#include <stddef.h>

#include "base/array.h"
#include "base/assert.h"
#include "base/num.h"
#include "os/log.h"
#include "bin/dcount/counter/counter.h"
#include "bin/dcount/counter/counter_watch.h"
#include "bin/dcount/verbs/common.h"

#include "base/banned.h"

struct read_config {
	struct dcount_options common;
	const char *until;
	uint64_t wait_ms;
};

static_assert(offsetof(struct read_config, common) == 0, "shared options use its offsets");

static struct read_config get_config = { .common = COMMON_DEFAULTS };
static struct read_config list_config = { .common = COMMON_DEFAULTS };
static struct read_config watch_config = { .common = COMMON_DEFAULTS };

static const struct opt read_options[] = {
	OPT_FLAG("stale", 0, read_config, common.store.may_be_stale,
		 "allow a possibly stale response from a single server"),
	COMMON_OPTIONS,
	{ .name = NULL },
};

static const struct opt watch_options[] = {
	OPT_TEXT("until", 'u', read_config, until, "CONDITION",
		 "exit when the condition holds, as in 'ge 3' (eq, ne, lt, le, gt or ge)"),
	OPT_SECONDS("wait", 'w', read_config, wait_ms, "TIME", 1, (uint64_t)1 << 40,
		    "exit with status 1 after this time"),
	STORE_OPTIONS,
	OPT_JSON(dcount_options),
	{ .name = NULL },
};

static enum exit_code run_get(const void *given, struct opt_operands operands, struct out *out)
{
	const char *name = operands.items[0];
	const struct read_config *c = given;
	struct store *s = NULL;
	uint64_t revision;
	int64_t value = 0;
	enum exit_code code = counter_open_store(&c->common.store, name, &s);

	if (code == EXIT_YES)
		code = counter_read(s, name, /* revision */ 0, counter_now_s(s), &value, &revision);
	if (code == EXIT_YES)
		common_print(&c->common, out, span_str(name), value, false);
	store_free(s);
	return code;
}

struct value_printer {
	const struct dcount_options *options;
	struct out *out;
};

static void print_listed(void *arg, struct span name, int64_t value)
{
	const struct value_printer *p = arg;

	common_print(p->options, p->out, name, value, true);
}

static enum exit_code run_list(const void *given, struct opt_operands operands, struct out *out)
{
	const struct read_config *c = given;
	struct value_printer printer = { &c->common, out };
	struct store *s = NULL;
	enum exit_code code = counter_open_store(&c->common.store, "all", &s);

	if (code == EXIT_YES)
		code = counter_list(s, operands.count == 0 ? "" : operands.items[0], print_listed,
				    &printer);
	store_free(s);
	return code;
}

/* --- watch */

/*
 * Parse the value of --until, such as "ge 10". NULL gives a condition that never holds. Log an
 * error and return false if the text is malformed.
 */
static bool read_condition(const char *text, struct wait_condition *out)
{
	static const struct {
		const char *name;
		bool less, equal, greater; /* which comparisons with the number satisfy it */
	} kinds[] = {
		{ "eq", false, true, false }, { "ne", true, false, true },
		{ "lt", true, false, false }, { "le", true, true, false },
		{ "gt", false, false, true }, { "ge", false, true, true },
	};
	struct span rest = span_str(text == NULL ? "" : text), name;

	*out = (struct wait_condition){ .is_set = text != NULL };
	if (text == NULL)
		return true;
	if (span_word(&rest, &name) && num_parse_signed(span_trim(rest), &out->number) == 0)
		for (size_t i = 0; i < ARRAY_COUNT(kinds); i++)
			if (span_equal(name, span_str(kinds[i].name))) {
				out->less = kinds[i].less;
				out->equal = kinds[i].equal;
				out->greater = kinds[i].greater;
				return true;
			}
	log_error("--until %s: not a condition such as 'ge 10'", text);
	return false;
}

static void print_watched(void *arg, struct span name, int64_t value)
{
	const struct value_printer *p = arg;

	common_print(p->options, p->out, name, value, false);
}

static enum exit_code run_watch(const void *given, struct opt_operands operands, struct out *out)
{
	const struct read_config *c = given;
	struct value_printer printer = { &c->common, out };
	struct counter_watch watch = { .name = operands.items[0],
				       .wait_ms = c->wait_ms,
				       .print = print_watched,
				       .arg = &printer,
				       .out = out };
	struct store *s = NULL;
	enum exit_code code;

	if (!read_condition(c->until, &watch.until))
		return EXIT_USAGE;
	code = counter_open_store(&c->common.store, watch.name, &s);
	if (code == EXIT_YES)
		code = counter_watch_run(&watch, s);
	store_free(s);
	return code;
}

const struct opt_verb get_verb = {
	.name = "get",
	.summary = "Print a counter's value, or 0 if it is missing.",
	.operands = "NAME",
	.hint = OPT_HINT_NAME,
	.operands_min = 1,
	.operands_max = 1,
	.options = read_options,
	.config = &get_config,
	.run = run_get,
	.example = "dcount get visits\n",
};

const struct opt_verb list_verb = {
	.name = "list",
	.summary = "List counters and their values.",
	.operands = "[PREFIX]",
	.hint = OPT_HINT_NAME,
	.operands_max = 1,
	.options = read_options,
	.config = &list_config,
	.run = run_list,
	.example = "dcount list\n",
};

const struct opt_verb watch_verb = {
	.name = "watch",
	.summary = "Print a counter's value whenever it changes.",
	.operands = "NAME",
	.hint = OPT_HINT_NAME,
	.operands_min = 1,
	.operands_max = 1,
	.options = watch_options,
	.config = &watch_config,
	.run = run_watch,
	.example = "dcount watch --until 'ge 3' --wait 1m visits\n",
};
