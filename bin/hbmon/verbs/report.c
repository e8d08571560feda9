/*
 * `hbmon report` computes the availability of senders, jobs and probes from the events that a
 * monitor has stored in its state directory.
 */
#include <errno.h>
#include <stddef.h>
#include <string.h>
#include <unistd.h>

#include "base/limit.h"
#include "base/mem.h"
#include "base/num.h"
#include "collections/map.h"
#include "core/detect/availability.h"
#include "os/clock.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "bin/hbmon/event/health.h"
#include "bin/hbmon/event/subject_labels.h"
#include "bin/hbmon/journal/event_log.h"
#include "bin/hbmon/journal/uptime.h"
#include "bin/hbmon/probe/probe_history.h"
#include "bin/hbmon/status/status_columns.h"
#include "bin/hbmon/verbs/verbs.h"
#include "bin/hbmon/verbs/watch_options.h"
#include "bin/hbmon/verbs/watch_state.h"

#include "base/banned.h"

/* The systemd unit passes this as --state, so the configuration does not name it. */
#define UNIT_STATE "/var/lib/hbmon"

struct report_config {
	const char *state, *config;
	uint64_t since_ms, until_ms; /* relative to now, counting backwards */
	struct opt_texts groups;
	int is_json;
};

static struct report_config config = { .since_ms = 30ULL * 86400000 };

static const struct opt options[] = {
	OPT_TEXT("state", 0, report_config, state, "DIR",
		 "state directory of hbmon watch (default: from its configuration)",
		 .hint = OPT_HINT_DIR),
	OPT_TEXT("config", 0, report_config, config, "FILE",
		 "the monitor's configuration (default: /etc/holdfast/hbmon.conf)",
		 .hint = OPT_HINT_FILE),
	OPT_DURATION("since", 0, report_config, since_ms, "TIME", 1, 20000ULL * 86400000,
		     "start the period this long ago (default: 30d)"),
	OPT_DURATION("before", 0, report_config, until_ms, "TIME", 0, 20000ULL * 86400000,
		     "end the period this long ago (default: now)"),
	OPT_TEXTS("aggregate", 0, report_config, groups, "PATTERN",
		  "add a combined line for the matching names, down only when all are down"),
	OPT_JSON(report_config),
	{ .name = NULL },
};

/* The names of a field that has a duration. */
struct duration_field {
	const char *name, *name_ms;
};

#define DURATION_FIELD(name) ((struct duration_field){ name, name "_ms" })

/* The totals of one line of the report. */
struct report_totals {
	enum health health;
	bool is_unobserved; /* the health is not counted, because the monitor has no quorum */
	struct availability all;
	struct availability acknowledged; /* down only while the failure is acknowledged */
	int64_t lost_ms; /* see probe_history.h */
};

/* The subjects of one type that match an --aggregate pattern. */
struct report_group {
	size_t member_count;
	size_t up, down, acknowledged; /* number of members in each state */
	struct report_totals totals;
};

struct report_entry {
	char *name;
	enum subject_type type;
	struct subject_labels labels;
	int64_t failed_ms; /* the positive terms of totals.lost_ms */
	struct report_totals totals;
};

struct report {
	const struct report_config *config;
	struct opt_operands names;
	bool is_for_terminal;
	struct daemon_settings *settings; /* NULL unless the report needs the configuration */
	char *state; /* the state directory */
	const struct config_sections *sections;
	struct report_totals initial_totals; /* empty, except for the period */
	uint64_t last_number;
	size_t unrecognized_count; /* of lines with a correct checksum */
	uint64_t running_ms; /* the last time at which the monitor is known to have run */
	struct map keys; /* subject key -> index in entries */
	struct report_entry *entries;
	size_t cap;
	struct report_group (*groups)[SUBJECT_TYPES]; /* for each --aggregate */
};

static bool selects(const char *selector, const struct report_entry *entry)
{
	return subject_labels_select(selector, entry->name, &entry->labels);
}

/* Count e's subject in the group of an --aggregate pattern. The first one starts its totals. */
static void add_group_member(struct report *r, size_t pattern, const struct event *e)
{
	if (r->groups[pattern][e->type].member_count++ == 0)
		r->groups[pattern][e->type].totals = r->initial_totals;
}

/*
 * Return the entry of an event's subject. A new subject gets an entry, and joins the group of each
 * --aggregate pattern that selects it.
 */
static struct report_entry *find_or_add_entry(struct report *r, const struct event *e)
{
	char key[HEARTBEAT_NAME_BYTES + 1];
	struct span name = subject_key(span_str(e->name), e->type, key);
	const uint64_t *index = map_find(&r->keys, name);
	size_t count = r->keys.count;

	if (index != NULL)
		return &r->entries[*index];
	r->entries = mem_room(r->entries, count, &r->cap, sizeof(r->entries[0]));
	r->entries[count] = (struct report_entry){ .name = mem_copy(e->name, strlen(e->name)),
						   .type = e->type,
						   .totals = r->initial_totals };
	r->entries[count].labels = subject_labels_find(r->sections, e->type, span_str(e->name));
	(void)map_add(&r->keys, name, count); /* the key is new */
	for (size_t i = 0; i < r->config->groups.count; i++)
		if (selects(r->config->groups.items[i], &r->entries[count]))
			add_group_member(r, i, e);
	return &r->entries[count];
}

static void set_health(struct report_totals *t, enum health health, uint64_t now_ms)
{
	t->health = health;
	if (t->is_unobserved)
		health = HEALTH_UNKNOWN;
	availability_set(&t->all, health_availability(health), now_ms);
	availability_set(&t->acknowledged,
			 health == HEALTH_ACKNOWLEDGED ? AVAILABILITY_DOWN : AVAILABILITY_NONE,
			 now_ms);
}

/* Return the counter of a group's members with this health, or NULL if they are not counted. */
static size_t *counter_of(struct report_group *g, enum health health)
{
	if (health_availability(health) == AVAILABILITY_NONE)
		return NULL;
	if (health_availability(health) == AVAILABILITY_UP)
		return &g->up;
	return health == HEALTH_ACKNOWLEDGED ? &g->acknowledged : &g->down;
}

/* A group is up if any member is up, and acknowledged only if all of its failures are. */
static enum health group_health(const struct report_group *g)
{
	if (g->up > 0)
		return HEALTH_UP;
	if (g->down > 0)
		return HEALTH_DOWN;
	return g->acknowledged > 0 ? HEALTH_ACKNOWLEDGED : HEALTH_UNKNOWN;
}

/* Update a group's counters and totals after one of its members has changed its health. */
static void change_group(struct report_group *g, enum health before, enum health after,
			 uint64_t now_ms)
{
	size_t *from = counter_of(g, before), *to = counter_of(g, after);

	if (from != NULL)
		(*from)--;
	if (to != NULL)
		(*to)++;
	set_health(&g->totals, group_health(g), now_ms);
}

/* Count no time for senders, jobs and probes while the quorum event e says "down". */
static void set_unobserved(struct report_totals *t, enum subject_type type, const struct event *e)
{
	t->is_unobserved = e->state == PEER_DOWN && type < SUBJECT_MONITOR;
	set_health(t, t->health, e->time_ms);
}

/* A monitor without a quorum may miss recoveries as well as failures. */
static void change_quorum(struct report *r, const struct event *e)
{
	for (size_t i = 0; i < r->keys.count; i++)
		set_unobserved(&r->entries[i].totals, r->entries[i].type, e);
	for (size_t i = 0; i < r->config->groups.count; i++)
		for (int type = 0; type < SUBJECT_TYPES; type++)
			set_unobserved(&r->groups[i][type].totals, (enum subject_type)type, e);
}

/* Account for a state change in the totals of its subject, and of the groups that include it. */
static void add_event(struct report *r, const struct event *e)
{
	struct report_entry *entry;
	enum health before, after = health_of(e);

	if (e->kind != EVENT_STATE_CHANGE)
		return;
	if (e->number <= r->last_number)
		return; /* a checkpoint repeats an event that has already been counted */
	r->last_number = e->number;
	r->running_ms = e->time_ms; /* the monitor was evidently running then */
	entry = find_or_add_entry(r, e);
	/* Without a quorum, the monitor may miss changes of any subject. */
	if (e->type == SUBJECT_QUORUM)
		change_quorum(r, e);
	before = entry->totals.health;
	set_health(&entry->totals, after, e->time_ms);
	/* Each --aggregate pattern has one group for each type of subject. */
	for (size_t i = 0; i < r->config->groups.count; i++)
		if (selects(r->config->groups.items[i], entry))
			change_group(&r->groups[i][e->type], before, after, e->time_ms);
}

static void exclude(struct report_totals *t, struct uptime_gap gap)
{
	enum health health = t->health;

	set_health(t, HEALTH_UNKNOWN, gap.from_ms);
	set_health(t, health, gap.to_ms);
}

/* Exclude a period during which the monitor was not running. */
static void add_gap(struct report *r, struct uptime_gap gap)
{
	r->running_ms = gap.to_ms;
	if (gap.from_ms == gap.to_ms)
		return;
	for (size_t i = 0; i < r->keys.count; i++)
		exclude(&r->entries[i].totals, gap);
	for (size_t i = 0; i < r->config->groups.count; i++)
		for (size_t type = 0; type < SUBJECT_TYPES; type++)
			exclude(&r->groups[i][type].totals, gap);
}

/* Apply a record of health checks to the downtime of its probe; see probe_history.h. */
static void add_checks(struct report *r, const struct probe_record *record)
{
	char key[HEARTBEAT_NAME_BYTES + 1];
	const uint64_t *index = map_find(&r->keys, subject_key(record->name, SUBJECT_PROBE, key));

	if (index == NULL)
		return; /* the probe has had no event */
	if (record->range != PROBE_HISTORY_RANGES)
		return; /* the record only repeats earlier checks */
	if (record->bucket.start_ms < r->initial_totals.all.from_ms ||
	    record->bucket.start_ms > r->initial_totals.all.to_ms)
		return; /* outside the period of the report */
	r->entries[*index].totals.lost_ms += record->bucket.lost_ms;
	r->entries[*index].failed_ms += record->bucket.lost_ms > 0 ? record->bucket.lost_ms : 0;
}

/*
 * Account for one line of the monitor's journal, which is one of the following:
 *
 * - "E" and an event;
 * - "H" and history, such as the statistics of a probe's checks;
 * - an uptime line, which gives a period in which the monitor was not running;
 * - "N" and the number of the last event, which the report does not need.
 */
static void read_line(void *arg, struct span line)
{
	struct report *r = arg;
	struct event *e = NULL;
	struct uptime_gap gap;
	struct probe_record checks;

	if (span_starts(line, SPAN_LITERAL("E")))
		e = event_load(span_from(line, 1));
	if (e != NULL) {
		add_event(r, e);
		event_release(e);
	} else if (span_starts(line, SPAN_LITERAL("H"))) {
		/* Any other history belongs to the status page. */
		if (probe_history_parse(span_from(line, 1), &checks))
			add_checks(r, &checks);
	} else if (uptime_parse(line, &gap)) {
		add_gap(r, gap);
	} else if (!span_starts(line, SPAN_LITERAL("N"))) {
		r->unrecognized_count++;
	}
}

/* End the period, and return the availability as corrected by the checks. */
static struct availability finish(struct report_totals *t)
{
	struct availability counted;

	availability_end(&t->all);
	availability_end(&t->acknowledged);
	counted = t->all;
	availability_correct(&counted.up_ms, &counted.down_ms, t->lost_ms);
	return counted;
}

/* Add a duration as the field NAME_ms, or on a terminal in readable units as NAME. */
static void add_duration(const struct report *r, struct row *row, struct duration_field field,
			 uint64_t duration_ms)
{
	struct buf text = BUF_INIT(LIMIT_LOG_LINE_BYTES);

	if (!r->is_for_terminal) {
		row_number(row, field.name_ms, duration_ms);
		return;
	}
	status_columns_add_duration(&text, duration_ms);
	row_text(row, field.name, buf_span(&text));
	buf_release(&text);
}

/* Add the mean time per failure. Without failures, it is 0 in TSV and otherwise missing. */
static void add_mean(const struct report *r, struct row *row, struct duration_field field,
		     const struct availability *totals, uint64_t total_ms)
{
	if (totals->failures > 0)
		add_duration(r, row, field, total_ms / totals->failures);
	else if (r->is_for_terminal)
		row_nothing(row, field.name);
	else if (r->config->is_json)
		row_nothing(row, field.name_ms);
	else
		row_number(row, field.name_ms, 0);
}

/*
 * Finish the totals of a subject or group, and write them as one line of the report. The percentage
 * and the downtime are corrected by the results of individual health checks. The other figures come
 * from the state changes alone.
 */
static void write_line(const struct report *r, const char *name, enum subject_type type,
		       struct report_totals *t, struct out *out)
{
	const struct availability *uncorrected = &t->all;
	const struct availability corrected = finish(t);
	struct row row;

	row_open(&row, out, r->config->is_json ? ROW_JSON : ROW_TABLE);
	row_text(&row, "name", span_str(name));
	if (uncorrected->up_ms + uncorrected->down_ms == 0)
		row_nothing(&row, "available_percent");
	else
		row_decimal(&row, "available_percent", availability_percent(&corrected));
	row_number(&row, "failures", uncorrected->failures);
	add_mean(r, &row, DURATION_FIELD("mtbf"), uncorrected, uncorrected->up_ms);
	add_mean(r, &row, DURATION_FIELD("mttr"), uncorrected, uncorrected->down_ms);
	add_duration(r, &row, DURATION_FIELD("longest"), uncorrected->longest_ms);
	add_duration(r, &row, DURATION_FIELD("down"), corrected.down_ms);
	add_duration(r, &row, DURATION_FIELD("acknowledged"), t->acknowledged.down_ms);
	row_text(&row, "type", span_str(subject_type_names[type]));
	row_close(&row);
}

/*
 * Set the lost_ms of a group, which is the downtime that its members' health checks show beyond
 * their state changes, and return the group's totals.
 *
 * The exact times of the checks are not stored, so each failure of a member counts against the
 * group. However, the group was up for at least as long as its best member.
 */
static struct report_totals *correct_group(struct report *r, size_t index, enum subject_type type)
{
	struct report_totals *totals = &r->groups[index][type].totals;
	int64_t group_up_ms = (int64_t)finish(totals).up_ms, best_member_up_ms = 0;

	for (struct report_entry *entry = r->entries; entry < r->entries + r->keys.count; entry++)
		if (entry->type == type && selects(r->config->groups.items[index], entry)) {
			best_member_up_ms = (int64_t)num_max((uint64_t)best_member_up_ms,
							     finish(&entry->totals).up_ms);
			totals->lost_ms += entry->failed_ms;
		}
	if (totals->lost_ms > group_up_ms - best_member_up_ms)
		totals->lost_ms = group_up_ms - best_member_up_ms;
	return totals;
}

/* Write a line for each type of subject that matches an --aggregate pattern. Return the count. */
static size_t write_group(struct report *r, size_t index, struct out *out)
{
	size_t count = 0;

	for (int type = 0; type < SUBJECT_TYPES; type++)
		if (r->groups[index][type].member_count > 0) {
			write_line(r, r->config->groups.items[index], (enum subject_type)type,
				   correct_group(r, index, (enum subject_type)type), out);
			count++;
		}
	return count;
}

/*
 * Write the lines of the subjects that the operands select, or of all subjects if there are no
 * operands. Return the first operand that selects nothing, or NULL.
 */
static const char *write_entries(struct report *r, struct out *out)
{
	bool *is_found = mem_zalloc(r->names.count + 1, sizeof(*is_found));
	const char *missing = NULL;

	for (size_t i = 0; i < r->keys.count; i++) {
		struct report_entry *entry = &r->entries[i];
		bool is_wanted = r->names.count == 0;

		for (size_t k = 0; k < r->names.count; k++)
			if (selects(r->names.items[k], entry)) {
				is_found[k] = true;
				is_wanted = true;
			}
		if (is_wanted)
			write_line(r, entry->name, entry->type, &entry->totals, out);
	}
	for (size_t k = 0; k < r->names.count && missing == NULL; k++)
		if (!is_found[k])
			missing = r->names.items[k];
	mem_free(is_found);
	return missing;
}

/* Write the lines of the subjects and of the --aggregate groups, and return the exit status. */
static enum exit_code write_report(struct report *r, uint64_t now_ms, struct out *out)
{
	const char *unmatched_selector;

	/* If the monitor is no longer running, exclude the time since it last ran. */
	if (uptime_is_overdue(r->running_ms, now_ms))
		add_gap(r, (struct uptime_gap){ .from_ms = r->running_ms, .to_ms = now_ms });
	unmatched_selector = write_entries(r, out);
	for (size_t i = 0; i < r->config->groups.count; i++)
		if (write_group(r, i, out) == 0)
			unmatched_selector = r->config->groups.items[i];
	if (r->unrecognized_count > 0) {
		log_error("--state %s: the report omits %zu unrecognized line%s", r->state,
			  r->unrecognized_count, num_plural(r->unrecognized_count));
		return EXIT_MALFORMED;
	}
	if (unmatched_selector == NULL)
		return EXIT_YES;
	log_error("%s: no events for that name", unmatched_selector);
	return EXIT_NO_INPUT;
}

/*
 * Load the monitor's configuration if --config is given or --state is not, or if a selector refers
 * to a label (a group or zone). Events do not record labels.
 */
static int load_settings(struct report *r, struct err *err)
{
	bool is_needed = r->config->config != NULL || r->config->state == NULL;
	int error;

	for (size_t i = 0; i < r->names.count; i++)
		is_needed |= subject_labels_is_selector(r->names.items[i]);
	for (size_t i = 0; i < r->config->groups.count; i++)
		is_needed |= subject_labels_is_selector(r->config->groups.items[i]);
	if (!is_needed)
		return 0;
	error = watch_settings_load(&r->settings, r->config->config, err);
	if (error == 0)
		r->sections =
			daemon_settings_sections(r->settings, daemon_settings_values(r->settings));
	return error;
}

/* Return whether a directory may exist. The attempt to read it reports any other error. */
static bool may_exist(const char *directory)
{
	return directory != NULL && (access(directory, F_OK) == 0 || !file_is_absent(-errno));
}

/* Set r->state to --state, or else to the directory that a monitor with this configuration uses. */
static int find_state(struct report *r, struct err *err)
{
	const char *file = r->config->config, *state = r->config->state;
	const bool is_default_file = file == NULL || strcmp(file, "/etc/holdfast/hbmon.conf") == 0;
	const bool has_unit_state = is_default_file && may_exist(UNIT_STATE);
	const struct watch_config *monitor;
	char *derived;
	int error = 0;

	if (state != NULL) {
		r->state = mem_copy(state, strlen(state));
		return 0;
	}
	monitor = daemon_settings_values(r->settings);
	derived = watch_state_default(r->settings, monitor);
	state = monitor->state != NULL ? monitor->state : derived;
	if (!has_unit_state && state == NULL)
		error = err_set_hinted(err, -EINVAL, "cannot find the monitor's state directory",
				       "specify --state DIR, or the monitor's --config FILE");
	else if (has_unit_state && may_exist(state) && strcmp(state, UNIT_STATE) != 0)
		error = err_set_hinted(
			err, -EINVAL,
			ERR_TEXT("both %s and %s may be the state directory", UNIT_STATE, state),
			"choose one with --state; the systemd unit uses the first");
	else if (has_unit_state)
		r->state = mem_copy(UNIT_STATE, strlen(UNIT_STATE));
	else if (state == derived && !may_exist(derived))
		error = err_set_hinted(err, -ENOENT,
				       "no monitor has kept a state for this configuration",
				       "if the monitor runs as another user, or has --state or "
				       "--listen on its command line, specify --state DIR");
	else
		r->state = mem_copy(state, strlen(state));
	mem_free(derived);
	return error;
}

/* Replay the monitor's journal, and report on the period from --since to --before. */
static enum exit_code run(const void *given, struct opt_operands names, struct out *out)
{
	const struct report_config *c = given;
	uint64_t now_ms = clock_wall_ms();
	const struct availability period = { .from_ms = now_ms - c->since_ms,
					     .to_ms = now_ms - c->until_ms };
	struct report r = { .config = c,
			    .names = names,
			    .is_for_terminal = !c->is_json && isatty(out->fd) == 1,
			    .initial_totals = { .health = HEALTH_UNKNOWN,
						.all = period,
						.acknowledged = period } };
	enum exit_code code;
	struct err err;
	int error;

	if (c->until_ms >= c->since_ms) {
		log_error_hint("--before must be less than --since", "both count back from now");
		return EXIT_USAGE;
	}
	r.groups = mem_zalloc(c->groups.count, sizeof(r.groups[0]));
	map_init(&r.keys, 0); /* no seed: the names are trusted */
	error = load_settings(&r, &err);
	if (error == 0)
		error = find_state(&r, &err);
	if (error == 0)
		error = event_log_read(r.state, read_line, &r, &err);
	if (error < 0)
		log_failure(&err);
	if (error == -EINVAL)
		code = EXIT_USAGE;
	else
		code = error < 0 ? exit_from_errno(error) : write_report(&r, now_ms, out);
	/* This result is positive, so the intact lines have been reported above. */
	if (error == EVENT_LOG_DAMAGED) {
		log_error_hint(LOG_TEXT("--state %s: the report omits corrupt lines", r.state),
			       "to accept their loss, delete them while the monitor is stopped");
		code = EXIT_MALFORMED;
	}
	for (size_t i = 0; i < r.keys.count; i++)
		mem_free(r.entries[i].name);
	mem_free(r.entries);
	mem_free(r.state);
	mem_free(r.groups);
	map_release(&r.keys);
	daemon_settings_free(r.settings);
	return code;
}

const struct opt_verb report_verb = {
	.name = "report",
	.summary = "Report the availability and failures of senders, jobs and probes.",
	.page = "hbmon-status",
	.operands = "[NAME...]",
	.operands_max = SIZE_MAX,
	.options = options,
	.config = &config,
	.run = run,
	.example = "hbmon report --state state --since 30d\n",
};
