/*
 * A missing value is null. Times are RFC 3339 timestamps in UTC.
 */
#include "engine/hbmon/status/status_json.h"

#include <inttypes.h>

#include "base/limit.h"
#include "codec/json/json_string.h"

#include "base/banned.h"

/* --- Members. */

/* Start a member, or an element of an array if key is NULL. */
static void add_key(struct buf *out, const char *key)
{
	if (out->size > 0 && out->data[out->size - 1] != '{' && out->data[out->size - 1] != '[')
		buf_add_char(out, ',');
	if (key != NULL)
		buf_addf(out, "\"%s\":", key);
}

static void add_raw(struct buf *out, const char *key, const char *json)
{
	add_key(out, key);
	buf_add_str(out, json);
}

static void add_bytes(struct buf *out, const char *key, struct span text)
{
	add_key(out, key);
	if (text.len == 0)
		buf_add_str(out, "null");
	else
		json_string_write(out, text);
}

static void add_text(struct buf *out, const char *key, const char *text)
{
	add_bytes(out, key, span_str(text == NULL ? "" : text));
}

/* Add a field of an event, where "-" stands for no value. */
static void add_field(struct buf *out, const char *key, const char *text)
{
	add_text(out, key, event_has_value(text) ? text : NULL);
}

static void add_number(struct buf *out, const char *key, uint64_t number)
{
	add_key(out, key);
	buf_addf(out, "%" PRIu64, number);
}

static void add_time(struct buf *out, const char *key, uint64_t time_ms)
{
	char text[CLOCK_TEXT_BYTES];

	add_text(out, key, time_ms == 0 ? NULL : clock_text(time_ms, text));
}

/* --- Subjects. */

static void add_history(struct buf *out, const struct status_view *v,
			const struct timeline_summary *s)
{
	add_key(out, "available_percent");
	if (s->up_ms + s->down_ms == 0)
		buf_add_str(out, "null");
	else
		buf_addf(out, "%.3f", timeline_summary_percent(s, 1000));
	add_raw(out, "history", "[");
	for (size_t i = 0, count = 0; i < TIMELINE_CELLS; i++) {
		count++;
		if (i + 1 < TIMELINE_CELLS && s->cells[i + 1] == s->cells[i])
			continue;
		add_raw(out, NULL, "{");
		add_text(out, "health", health_names[s->cells[i]]);
		add_number(out, "duration_ms", count * v->query.range->ms / TIMELINE_CELLS);
		buf_add_char(out, '}');
		count = 0;
	}
	buf_add_char(out, ']');
}

static void add_job(struct buf *out, const struct job_details *d)
{
	add_raw(out, "job", "{");
	add_text(out, "schedule", d->schedule);
	add_time(out, "last_start", d->last_start_ms);
	add_time(out, "last_end", d->last_end_ms);
	add_time(out, "last_success", d->last_success_ms);
	add_time(out, "next_due", d->next_due_ms);
	if (d->last_status < 0)
		add_raw(out, "last_code", "null");
	else
		add_number(out, "last_code", (uint64_t)d->last_status);
	add_number(out, "running", d->running);
	add_bytes(out, "output", d->output);
	buf_add_char(out, '}');
}

static void add_probe(struct buf *out, const struct probe_details *d)
{
	add_raw(out, "probe", "{");
	add_text(out, "target", d->target);
	add_time(out, "checked", d->checked_ms);
	add_key(out, "took_ms");
	if (d->checked_ms == 0)
		buf_add_str(out, "null");
	else
		buf_addf(out, "%.3f", (double)d->latency_us / 1000);
	add_time(out, "certificate_expires", d->certificate_expires_ms);
	add_text(out, "result", d->result);
	buf_add_char(out, '}');
}

static void add_entry(struct buf *out, const struct status_view *v,
		      const struct status_entry *entry)
{
	struct status_details details = status_source_details(&v->source, entry);
	struct timeline_summary history = status_view_history(v, entry, 1);
	struct event e = status_entry_event(entry);
	char cause[EVENT_CAUSE_TEXT_BYTES];

	add_raw(out, NULL, "{");
	add_text(out, "name", entry->name);
	add_text(out, "type", subject_type_names[entry->type]);
	add_text(out, "group", entry->labels.group);
	add_text(out, "zone", entry->labels.zone);
	add_text(out, "severity", severity_names[entry->labels.severity]);
	add_text(out, "health", health_names[entry->health]);
	add_text(out, "state", peer_state_names[e.state]);
	add_time(out, "since", e.since_ms);
	add_field(out, "cause", event_cause_text(e.reason, cause));
	add_field(out, "blame", e.blame);
	add_field(out, "condition", suppression_condition_names[e.condition]);
	add_raw(out, "acknowledged", e.is_acknowledged ? "true" : "false");
	add_time(out, "maintenance_until",
		 e.maintenance_until_ms == UINT64_MAX ? 0 : e.maintenance_until_ms);
	add_bytes(out, "output", e.output);
	add_history(out, v, &history);
	if (details.is_job)
		add_job(out, &details.job);
	if (details.is_probe)
		add_probe(out, &details.probe);
	buf_add_char(out, '}');
}

/* --- The whole view. */

static void add_totals(struct buf *out, const struct status_totals *t)
{
	static const char *const levels[] = { [NAGIOS_OK] = "ok",
					      [NAGIOS_WARNING] = "warning",
					      [NAGIOS_CRITICAL] = "critical",
					      [NAGIOS_UNKNOWN] = "unknown" };

	add_text(out, "level", levels[status_totals_level(t)]);
	add_raw(out, "counts", "{");
	for (size_t i = 0; i < HEALTH_COUNT; i++)
		add_number(out, health_names[i], t->counts[i]);
	buf_add_char(out, '}');
}

static void add_group(struct buf *out, const struct status_view *v, const struct status_group *g)
{
	struct timeline_summary history = status_view_history(v, g->entries, g->totals.count);

	add_raw(out, NULL, "{");
	add_text(out, "name", g->name);
	add_totals(out, &g->totals);
	add_history(out, v, &history);
	buf_add_char(out, '}');
}

static void add_incident(void *arg, const struct incident *i)
{
	struct buf *out = arg;

	add_raw(out, NULL, "{");
	add_text(out, "id", i->id);
	add_text(out, "name", i->name);
	add_text(out, "type", subject_type_names[i->type]);
	add_text(out, "group", i->group);
	add_text(out, "zone", i->zone);
	add_text(out, "severity", severity_names[i->severity]);
	add_text(out, "state", i->state);
	add_field(out, "cause", i->cause);
	add_field(out, "blame", i->blame);
	add_bytes(out, "output", i->output);
	add_time(out, "started", i->started_ms);
	add_time(out, "ended", i->ended_ms);
	add_raw(out, "retired", i->is_retired ? "true" : "false");
	add_raw(out, "acknowledged", i->is_acknowledged ? "true" : "false");
	buf_add_char(out, '}');
}

void status_json_write(const struct status_view *v, struct buf *out)
{
	struct buf verdict = BUF_INIT(LIMIT_LOG_LINE_BYTES);

	status_view_add_verdict(v, &verdict);
	buf_add_char(out, '{');
	add_text(out, "monitor", v->name);
	add_time(out, "time", v->now_ms);
	add_text(out, "range", v->query.range->name);
	add_bytes(out, "verdict", buf_span(&verdict));
	add_totals(out, &v->totals);
	add_raw(out, "monitors", "{");
	add_number(out, "count", v->monitors.count);
	add_number(out, "live", v->monitors.live);
	add_number(out, "quorum", v->monitors.quorum);
	buf_add_char(out, '}');
	add_raw(out, "groups", "[");
	for (size_t i = 0; i < v->group_count; i++)
		add_group(out, v, &v->groups[i]);
	buf_add_char(out, ']');
	add_raw(out, "subjects", "[");
	for (size_t i = 0; i < v->group_count; i++)
		for (size_t k = 0; k < v->groups[i].totals.count; k++)
			add_entry(out, v, &v->groups[i].entries[k]);
	for (size_t i = 0; i < v->service_count; i++)
		add_entry(out, v, &v->services[i]);
	buf_add_char(out, ']');
	add_raw(out, "incidents", "[");
	status_view_each_incident(v, add_incident, out);
	buf_add_str(out, "]}\n");
	buf_release(&verdict);
}
