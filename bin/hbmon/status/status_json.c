/*
 * Renders the content of the status page as JSON.
 *
 * A missing value is null. Times are RFC 3339 timestamps in UTC.
 */
#include "bin/hbmon/status/status_json.h"

#include "base/limit.h"
#include "codec/json/json_write.h"

#include "base/banned.h"

/* --- Members. */

static void add_bytes(struct json_write *j, const char *key, struct span text)
{
	if (text.len == 0)
		json_null(j, key);
	else
		json_text(j, key, text);
}

static void add_text(struct json_write *j, const char *key, const char *text)
{
	add_bytes(j, key, span_str(text == NULL ? "" : text));
}

/* Add a field of an event, where "-" stands for no value. */
static void add_field(struct json_write *j, const char *key, const char *text)
{
	add_text(j, key, event_has_value(text) ? text : NULL);
}

static void add_time(struct json_write *j, const char *key, uint64_t time_ms)
{
	char text[CLOCK_TEXT_BYTES];

	add_text(j, key, time_ms == 0 ? NULL : clock_text(time_ms, text));
}

/* --- Subjects. */

/* Append the availability, and the history as runs of consecutive cells with the same health. */
static void add_history(struct json_write *j, const struct status_view *v,
			const struct timeline_summary *summary)
{
	/* The availability is null without data, and otherwise rounded down to 0.001 percent. */
	if (summary->up_ms + summary->down_ms == 0)
		json_null(j, "available_percent");
	else
		json_decimal(j, "available_percent", timeline_summary_percent(summary, 1000));
	json_begin_array(j, "history");
	for (size_t i = 0, run_length = 0; i < TIMELINE_CELLS; i++) {
		run_length++;
		if (i + 1 < TIMELINE_CELLS && summary->cells[i + 1] == summary->cells[i])
			continue; /* the run goes on */
		json_begin_object(j, NULL);
		add_text(j, "health", health_names[summary->cells[i]]);
		json_number(j, "duration_ms", run_length * v->query.range->ms / TIMELINE_CELLS);
		json_end_object(j);
		run_length = 0;
	}
	json_end_array(j);
}

static void add_job(struct json_write *j, const struct job_details *d)
{
	json_begin_object(j, "job");
	add_text(j, "schedule", d->schedule);
	add_time(j, "last_start", d->last_start_ms);
	add_time(j, "last_end", d->last_end_ms);
	add_time(j, "last_success", d->last_success_ms);
	add_time(j, "next_due", d->next_due_ms);
	if (d->last_status < 0)
		json_null(j, "last_code"); /* no exit status is known */
	else
		json_number(j, "last_code", (uint64_t)d->last_status);
	json_number(j, "running", d->running);
	add_bytes(j, "output", d->output);
	json_end_object(j);
}

static void add_probe(struct json_write *j, const struct probe_details *d)
{
	json_begin_object(j, "probe");
	add_text(j, "target", d->target);
	add_time(j, "checked", d->checked_ms);
	if (d->checked_ms == 0)
		json_null(j, "took_ms");
	else
		json_decimal(j, "took_ms", (double)d->latency_us / 1000);
	add_time(j, "certificate_expires", d->certificate_expires_ms);
	add_text(j, "result", d->result);
	json_end_object(j);
}

/* Append the JSON object for one subject. */
static void add_entry(struct json_write *j, const struct status_view *v,
		      const struct status_entry *entry)
{
	struct status_details details = status_source_details(&v->source, entry);
	struct timeline_summary history = status_view_history(v, entry, 1);
	struct event e = status_entry_event(entry);
	char cause[EVENT_CAUSE_TEXT_BYTES];

	json_begin_object(j, NULL);
	add_text(j, "name", entry->name);
	add_text(j, "title", entry->labels.title);
	add_text(j, "type", subject_type_names[entry->type]);
	add_text(j, "group", entry->labels.group);
	add_text(j, "zone", entry->labels.zone);
	add_text(j, "severity", severity_names[entry->labels.severity]);
	add_text(j, "health", health_names[entry->health]);
	add_text(j, "state", peer_state_names[e.state]);
	add_time(j, "since", e.since_ms);
	add_field(j, "cause", event_cause_text(e.reason, cause));
	add_field(j, "blame", e.blame);
	add_field(j, "condition", suppression_condition_names[e.condition]);
	json_boolean(j, "acknowledged", e.is_acknowledged);
	/* UINT64_MAX is maintenance without an end. It is written as null, like 0. */
	add_time(j, "maintenance_until",
		 e.maintenance_until_ms == UINT64_MAX ? 0 : e.maintenance_until_ms);
	add_bytes(j, "output", status_view_output(v, entry->type, e.output));
	details.job.output = status_view_output(v, entry->type, details.job.output);
	add_history(j, v, &history);
	if (details.is_job)
		add_job(j, &details.job);
	if (details.is_probe)
		add_probe(j, &details.probe);
	json_end_object(j);
}

/* --- The whole view. */

static void add_totals(struct json_write *j, const struct status_totals *t)
{
	static const char *const levels[] = { [NAGIOS_OK] = "ok",
					      [NAGIOS_WARNING] = "warning",
					      [NAGIOS_CRITICAL] = "critical",
					      [NAGIOS_UNKNOWN] = "unknown" };

	add_text(j, "level", levels[status_totals_level(t)]);
	json_begin_object(j, "counts");
	for (size_t i = 0; i < HEALTH_COUNT; i++)
		json_number(j, health_names[i], t->counts[i]);
	json_end_object(j);
}

static void add_group(struct json_write *j, const struct status_view *v,
		      const struct status_group *g)
{
	struct timeline_summary history = status_view_history(v, g->entries, g->totals.count);

	json_begin_object(j, NULL);
	add_text(j, "name", g->name);
	add_totals(j, &g->totals);
	add_history(j, v, &history);
	json_end_object(j);
}

static void add_incident(void *arg, const struct incident *i)
{
	struct json_write *j = arg;

	json_begin_object(j, NULL);
	add_text(j, "id", i->id);
	add_text(j, "name", i->name);
	add_text(j, "title", i->title);
	add_text(j, "type", subject_type_names[i->type]);
	add_text(j, "group", i->group);
	add_text(j, "zone", i->zone);
	add_text(j, "severity", severity_names[i->severity]);
	add_text(j, "state", i->state);
	add_field(j, "cause", i->cause);
	add_field(j, "blame", i->blame);
	add_bytes(j, "output", i->output);
	add_time(j, "started", i->started_ms);
	add_time(j, "ended", i->ended_ms);
	json_boolean(j, "retired", i->is_retired);
	json_boolean(j, "acknowledged", i->is_acknowledged);
	json_end_object(j);
}

void status_json_write(const struct status_view *v, struct buf *out)
{
	struct json_write j = json_writer(out, JSON_STYLE_GO);
	struct buf verdict = BUF_INIT(LIMIT_LOG_LINE_BYTES);

	status_view_add_verdict(v, &verdict);
	json_begin_object(&j, NULL);
	add_text(&j, "monitor", v->name);
	add_text(&j, "title", v->source.title);
	add_time(&j, "time", v->now_ms);
	add_text(&j, "range", v->query.range->name);
	add_bytes(&j, "verdict", buf_span(&verdict));
	add_totals(&j, &v->totals);
	json_begin_object(&j, "monitors");
	json_number(&j, "count", v->monitors.count);
	json_number(&j, "live", v->monitors.live);
	json_number(&j, "quorum", v->monitors.quorum);
	json_end_object(&j);
	json_begin_array(&j, "groups");
	for (size_t i = 0; i < v->group_count; i++)
		add_group(&j, v, &v->groups[i]);
	json_end_array(&j);
	json_begin_array(&j, "subjects");
	for (size_t i = 0; i < v->group_count; i++)
		for (size_t k = 0; k < v->groups[i].totals.count; k++)
			add_entry(&j, v, &v->groups[i].entries[k]);
	/* The services are the monitors, the quorum and the receivers, which are in no group. */
	for (size_t i = 0; i < v->service_count; i++)
		add_entry(&j, v, &v->services[i]);
	json_end_array(&j);
	json_begin_array(&j, "incidents");
	status_view_each_incident(v, add_incident, &j);
	json_end_array(&j);
	json_close(&j);
	buf_release(&verdict);
}
