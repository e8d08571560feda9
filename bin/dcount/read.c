/*
 * Implements dcount get, list and watch.
 */
#include <stddef.h>

#include "client/pages.h"
#include "core/kv/limit.h"
#include "engine/dcount/counter.h"
#include "os/clock.h"
#include "os/log.h"
#include "common.h"

#include "base/banned.h"

struct read_config {
	struct dcount_options common;
	const char *until;
	uint64_t wait_ms;
};

static struct read_config get_config = { .common = COMMON_DEFAULTS };
static struct read_config list_config = { .common = COMMON_DEFAULTS };
static struct read_config watch_config = { .common = COMMON_DEFAULTS };

/* clang-format off */
static const struct opt read_options[] = {
	{ .name = "stale", .kind = OPT_FLAG, .value = 1,
	  .offset = offsetof(struct read_config, common.store.may_be_stale),
	  .help = "allow a possibly stale response from a single server" },
	COMMON_OPTIONS,
	{ .name = NULL },
};
/* clang-format on */

/* clang-format off */
static const struct opt watch_options[] = {
	{ .name = "until", .letter = 'u', .kind = OPT_TEXT, .argument = "CONDITION",
	  .offset = offsetof(struct read_config, until),
	  .help = "exit when the condition holds, as in 'ge 3' (eq, ne, lt, le, gt or ge)" },
	{ .name = "wait", .letter = 'w', .kind = OPT_SECONDS, .argument = "TIME", .min = 1,
	  .max = (uint64_t)1 << 40, .offset = offsetof(struct read_config, wait_ms),
	  .help = "exit with status 124 after this time" },
	COMMON_OPTIONS,
	{ .name = NULL },
};
/* clang-format on */

static enum exit_code run_get(const void *given, struct opt_operands operands, struct out *out)
{
	const char *name = operands.items[0];
	const struct read_config *c = given;
	struct store *s = NULL;
	uint64_t revision;
	int64_t value = 0;
	enum exit_code code = common_open(&c->common, name, &s);

	if (code == EXIT_YES)
		code = counter_read(s, name, 0, &value, &revision);
	if (code == EXIT_YES)
		common_print(&c->common, out, span_str(name), value, false);
	store_free(s);
	return code;
}

/* Return the counter name in a key, without any shard suffix. */
static struct span name_of(const struct kv_item *item)
{
	struct span name = span_from(item->key, sizeof(COUNTER_PREFIX) - 1);

	return span_of(name.data, span_find(name, '\0'));
}

/* Print each counter's sum. Shards sort directly after their counter's main key. */
static enum exit_code list(const struct read_config *c, const struct kv_reply *reply,
			   struct out *out)
{
	struct kv_result part = { 0 };
	int64_t value;

	for (size_t i = 0; i < reply->item_count; i += part.item_count) {
		struct span name = name_of(&reply->items[i]);

		part.first_item = i;
		part.item_count = 1;
		while (i + part.item_count < reply->item_count &&
		       span_equal(name_of(&reply->items[i + part.item_count]), name))
			part.item_count++;
		if (!counter_sum(reply, &part, &value))
			return EXIT_MALFORMED;
		common_print(&c->common, out, name, value, true);
	}
	return EXIT_YES;
}

static enum exit_code run_list(const void *given, struct opt_operands operands, struct out *out)
{
	struct buf key = BUF_INIT(LIMIT_KV_KEY_BYTES), end = BUF_INIT(LIMIT_KV_KEY_BYTES);
	const struct read_config *c = given;
	struct arena copies = ARENA_INIT;
	struct store *s = NULL;
	struct kv_keys keys;
	struct kv_reply reply;
	enum exit_code code;
	struct err err;

	kv_reply_init(&reply);
	counter_key(&key, operands.count == 0 ? "" : operands.items[0], 0);
	keys = store_prefix(buf_span(&key), &end);
	code = common_open(&c->common, "all", &s);
	if (code == EXIT_YES)
		code = store_report(pages_read_all(s, keys, &copies, &reply, &err), &err);
	if (code == EXIT_YES)
		code = list(c, &reply, out);
	arena_release(&copies);
	kv_reply_release(&reply);
	store_free(s);
	buf_release(&key);
	buf_release(&end);
	return code;
}

/* --- watch */

struct wait_condition {
	bool is_there;
	bool less, equal, greater; /* which comparisons with number satisfy it */
	int64_t number;
};

static bool read_condition(const char *text, struct wait_condition *out)
{
	static const struct {
		const char *name;
		bool less, equal, greater;
	} kinds[] = {
		{ "eq", false, true, false }, { "ne", true, false, true },
		{ "lt", true, false, false }, { "le", true, true, false },
		{ "gt", false, false, true }, { "ge", false, true, true },
	};
	struct span rest = span_str(text == NULL ? "" : text), name;

	*out = (struct wait_condition){ .is_there = text != NULL };
	if (text == NULL)
		return true;
	if (span_word(&rest, &name) && counter_parse(span_trim(rest), &out->number))
		for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++)
			if (span_equal(name, span_str(kinds[i].name))) {
				out->less = kinds[i].less;
				out->equal = kinds[i].equal;
				out->greater = kinds[i].greater;
				return true;
			}
	log_error("--until %s: not a condition such as 'ge 10'", text);
	return false;
}

static bool condition_holds(const struct wait_condition *c, int64_t value)
{
	if (!c->is_there)
		return false;
	return value < c->number ? c->less : value > c->number ? c->greater : c->equal;
}

/* The state of a watch, which prints each value until the condition holds. */
struct watch_context {
	const struct read_config *config;
	struct wait_condition condition;
	const char *name;
	struct out *out;
	int64_t value;
	bool is_shown, is_over;
};

static enum exit_code show(struct watch_context *w)
{
	common_print(&w->config->common, w->out, span_str(w->name), w->value, false);
	w->is_shown = true;
	w->is_over = condition_holds(&w->condition, w->value);
	return out_flush(w->out) < 0 ? EXIT_IO : EXIT_YES;
}

/* Update the sum by the difference between a key's new and previous values. */
static bool add_event(struct watch_context *w, const struct kv_event *event)
{
	int64_t now = 0, before = 0;

	if (!event->is_deletion && !counter_value(event->item.value, &now))
		return false;
	if (event->has_prev && !counter_value(event->prev.value, &before))
		return false;
	return !__builtin_sub_overflow(w->value, before, &w->value) &&
	       !__builtin_add_overflow(w->value, now, &w->value);
}

/* Apply the events, and print the value after each complete revision. */
static enum exit_code show_events(struct watch_context *w, const struct store_events *events)
{
	enum exit_code code = EXIT_YES;

	for (size_t i = 0; code == EXIT_YES && i < events->count && !w->is_over; i++) {
		const struct kv_event *event = &events->items[i];

		if (!add_event(w, event))
			code = EXIT_MALFORMED;
		else if (i + 1 == events->count ||
			 event[1].item.mod_revision != event->item.mod_revision)
			code = show(w);
	}
	return code;
}

/* Read the value, print it if it is new, and start watching from the next revision. */
static enum exit_code start_watch(struct watch_context *w, struct store *s,
				  struct store_watch **out)
{
	struct buf ends = BUF_INIT(2 * LIMIT_KV_KEY_BYTES);
	struct store_watch_options wanted = { .keys = counter_keys(&ends, w->name),
					      .wants_prev = true };
	int64_t before = w->value;
	enum exit_code code;
	struct err err;

	store_wake_on(s, -1);
	code = counter_read(s, w->name, 0, &w->value, &wanted.from_revision);
	wanted.from_revision++;
	if (code == EXIT_YES && (!w->is_shown || w->value != before))
		code = show(w);
	if (code == EXIT_YES && !w->is_over)
		code = store_report(store_watch_open(s, &wanted, out, &err), &err);
	store_wake_on(s, out_pipe(w->out)); /* notice a closed pipe even if the counter is idle */
	buf_release(&ends);
	return code;
}

/* A watch is silent during an outage, so only a read shows that the counter was really idle. */
static enum exit_code report_timeout(const struct watch_context *w, struct store *s)
{
	uint64_t revision;
	int64_t value;
	enum exit_code code = counter_read(s, w->name, 0, &value, &revision);

	return code == EXIT_YES ? EXIT_DEADLINE : code;
}

static enum exit_code follow_changes(struct watch_context *w, struct store *s)
{
	uint64_t end_ms = clock_now_ms() + w->config->wait_ms, left_ms = UINT64_MAX;
	struct store_watch *watch = NULL;
	struct store_events events;
	enum store_result result;
	struct err err;
	enum exit_code code = start_watch(w, s, &watch);

	while (code == EXIT_YES && !w->is_over) {
		uint64_t now_ms = clock_now_ms();

		if (w->config->wait_ms != 0)
			left_ms = end_ms > now_ms ? end_ms - now_ms : 0;
		result = store_watch_next(watch, left_ms, &events, &err);
		if (result == STORE_REFUSED) {
			/*
			 * The watch fell behind a compaction, so start again from the current
			 * value.
			 */
			store_watch_free(watch);
			watch = NULL;
			code = start_watch(w, s, &watch);
			continue;
		}
		code = store_report(result, &err);
		if (code == EXIT_YES && events.count == 0)
			code = out_has_no_reader(w->out) ? EXIT_IO : report_timeout(w, s);
		if (code == EXIT_YES)
			code = show_events(w, &events);
	}
	store_watch_free(watch);
	return code;
}

static enum exit_code run_watch(const void *given, struct opt_operands operands, struct out *out)
{
	struct watch_context w = { .config = given, .out = out, .name = operands.items[0] };
	struct store *s = NULL;
	enum exit_code code;

	if (!read_condition(w.config->until, &w.condition))
		return EXIT_USAGE;
	code = common_open(&w.config->common, w.name, &s);
	if (code == EXIT_YES) {
		store_set_wait(s, w.config->wait_ms);
		code = follow_changes(&w, s);
	}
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
};
