/*
 * hbmon report: computes the availability of senders and jobs from a monitor's stored events.
 */
#include <errno.h>
#include <fnmatch.h>
#include <stddef.h>

#include "base/mem.h"
#include "collections/map.h"
#include "core/detect/availability.h"
#include "monitor/event/subject_table.h"
#include "monitor/journal/event_log.h"
#include "os/clock.h"
#include "os/log.h"
#include "verbs.h"

#include "base/banned.h"

struct report_config {
	const char *state;
	uint64_t since_ms, until_ms; /* relative to now, counting backwards */
	struct opt_texts groups;
	int is_json;
};

static struct report_config config = { .since_ms = 30ULL * 86400000 };

/* clang-format off */
static const struct opt options[] = {
	{ .name = "state", .kind = OPT_TEXT, .argument = "DIR", .hint = OPT_HINT_DIR,
	  .offset = offsetof(struct report_config, state),
	  .help = "state directory of hbmon watch" },
	{ .name = "since", .kind = OPT_DURATION, .argument = "TIME",
	  .min = 1, .max = 20000ULL * 86400000, .offset = offsetof(struct report_config, since_ms),
	  .help = "start the period this long ago (default: 30d)" },
	{ .name = "before", .kind = OPT_DURATION, .argument = "TIME",
	  .min = 0, .max = 20000ULL * 86400000, .offset = offsetof(struct report_config, until_ms),
	  .help = "end the period this long ago (default: now)" },
	{ .name = "aggregate", .kind = OPT_TEXTS, .argument = "PATTERN",
	  .offset = offsetof(struct report_config, groups),
	  .help = "add a combined line for the matching names, down only when all are down" },
	OPT_JSON(report_config),
	{ .name = NULL },
};
/* clang-format on */

struct report_group {
	const char *pattern;
	size_t up, down; /* number of members in each state */
	struct availability total;
};

struct report_entry {
	char *name;
	struct availability total;
};

struct report {
	const struct report_config *config;
	struct opt_operands names;
	uint64_t from_ms, to_ms, last_number;
	struct event_columns columns;
	struct map keys; /* subject key -> index in entries */
	struct report_entry *entries;
	size_t cap;
	struct report_group groups[OPT_TEXTS_MAX];
};

static bool matches(const char *pattern, const char *name)
{
	return strcmp(pattern, name) == 0 || fnmatch(pattern, name, 0) == 0;
}

static struct report_entry *find_or_add_entry(struct report *r, const struct event *e)
{
	char key[HEARTBEAT_NAME_BYTES + 1];
	struct span name = subject_key(span_str(e->name), e->type, key);
	const uint64_t *index = map_find(&r->keys, name);
	size_t count = r->keys.count;

	if (index != NULL)
		return &r->entries[*index];
	r->entries = mem_room(r->entries, count, &r->cap, sizeof(r->entries[0]));
	r->entries[count] =
		(struct report_entry){ .name = mem_copy(e->name, strlen(e->name)),
				       .total = { .from_ms = r->from_ms, .to_ms = r->to_ms } };
	(void)map_add(&r->keys, name, count); /* the key is new */
	return &r->entries[count];
}

static enum availability_state state_of(const struct event *e)
{
	enum peer_state state = e->state;

	if (e->maintenance_until_ms > e->time_ms)
		return AVAILABILITY_NONE;
	return state == PEER_DOWN                          ? AVAILABILITY_DOWN
	       : state == PEER_UP || state == PEER_SUSPECT ? AVAILABILITY_UP
							   : AVAILABILITY_NONE;
}

static void change_group(struct report_group *g, enum availability_state before,
			 enum availability_state after, uint64_t now_ms)
{
	g->up += after == AVAILABILITY_UP;
	g->up -= before == AVAILABILITY_UP;
	g->down += after == AVAILABILITY_DOWN;
	g->down -= before == AVAILABILITY_DOWN;
	availability_set(&g->total,
			 g->up > 0     ? AVAILABILITY_UP
			 : g->down > 0 ? AVAILABILITY_DOWN
				       : AVAILABILITY_NONE,
			 now_ms);
}

/* Account for a state change. Events that a checkpoint repeats are skipped by their number. */
static void add_event(struct report *r, const struct event *e)
{
	struct report_entry *m;
	enum availability_state before, after = state_of(e);

	if (e->kind != EVENT_STATE_CHANGE || e->number <= r->last_number)
		return;
	r->last_number = e->number;
	m = find_or_add_entry(r, e);
	before = m->total.state;
	availability_set(&m->total, after, e->time_ms);
	for (size_t i = 0; i < r->config->groups.count; i++)
		if (matches(r->groups[i].pattern, e->name))
			change_group(&r->groups[i], before, after, e->time_ms);
}

static void read_line(void *arg, struct span line)
{
	struct report *r = arg;
	struct event *e = NULL;

	if (span_starts(line, SPAN_LITERAL("F")))
		/* If the columns are invalid, the events that follow are skipped. */
		(void)event_load_columns(span_from(line, 1), &r->columns);
	if (span_starts(line, SPAN_LITERAL("E")))
		e = event_load(span_from(line, 1), &r->columns);
	if (e == NULL)
		return;
	add_event(r, e);
	event_release(e);
}

static void write_total(const struct report *r, const char *name, struct availability *a,
			struct out *out)
{
	struct row row;

	availability_end(a);
	row_open(&row, out, r->config->is_json ? ROW_JSON : ROW_TABLE);
	row_text(&row, "name", span_str(name));
	row_decimal(&row, "available_percent", availability_percent(a));
	row_number(&row, "failures", a->failures);
	row_number(&row, "mtbf_s", availability_mtbf_ms(a) / 1000);
	row_number(&row, "mttr_s", availability_mttr_ms(a) / 1000);
	row_number(&row, "longest_s", a->longest_ms / 1000);
	row_number(&row, "down_s", a->down_ms / 1000);
	row_close(&row);
}

static bool is_wanted(const struct report *r, const char *name)
{
	bool is_wanted = r->names.count == 0;

	for (size_t i = 0; i < r->names.count && !is_wanted; i++)
		is_wanted = matches(r->names.items[i], name);
	return is_wanted;
}

static enum exit_code write_report(struct report *r, struct out *out)
{
	size_t count = 0;

	for (size_t i = 0; i < r->keys.count; i++)
		if (is_wanted(r, r->entries[i].name)) {
			write_total(r, r->entries[i].name, &r->entries[i].total, out);
			count++;
		}
	for (size_t i = 0; i < r->config->groups.count; i++)
		write_total(r, r->groups[i].pattern, &r->groups[i].total, out);
	if (count > 0 || r->names.count == 0)
		return EXIT_YES;
	log_error("%s: no events for that name", r->names.items[0]);
	return EXIT_NO_INPUT;
}

static enum exit_code run(const void *given, struct opt_operands names, struct out *out)
{
	const struct report_config *c = given;
	uint64_t now_ms = clock_wall_ms();
	struct report r = { .config = c,
			    .names = names,
			    .from_ms = now_ms - c->since_ms,
			    .to_ms = now_ms - c->until_ms };
	enum exit_code code;
	struct err err;
	int error;

	if (c->state == NULL || c->until_ms >= c->since_ms) {
		log_error(c->state == NULL
				  ? "--state DIR is required; hint: specify the state directory of "
				    "hbmon watch"
				  : "--before must be less than "
				    "--since; hint: both count back "
				    "from now");
		return EXIT_USAGE;
	}
	map_init(&r.keys, 0); /* no seed: the names are trusted */
	for (size_t i = 0; i < c->groups.count; i++)
		r.groups[i] = (struct report_group){ .pattern = c->groups.items[i],
						     .total = { .from_ms = r.from_ms,
								.to_ms = r.to_ms } };
	error = event_log_read(c->state, read_line, &r, &err);
	if (error < 0)
		log_error("%s", err.text);
	code = error < 0 ? exit_from_errno(error) : write_report(&r, out);
	for (size_t i = 0; i < r.keys.count; i++)
		mem_free(r.entries[i].name);
	mem_free(r.entries);
	map_release(&r.keys);
	return code;
}

const struct opt_verb report_verb = {
	.name = "report",
	.summary = "Report the availability and failures of senders and jobs.",
	.operands = "[NAME...]",
	.operands_max = SIZE_MAX,
	.options = options,
	.config = &config,
	.run = run,
};
