/*
 * The page has no scripts, so everything that a reader can select is a link with a query string.
 * Links are relative, so that the page works behind a proxy under any path.
 */
#include "monitor/status/status_page.h"

#include <ctype.h>
#include <inttypes.h>

#include "base/limit.h"
#include "codec/xml.h"
#include "monitor/status/status_style.h"

#include "base/banned.h"

#define DOT " \xc2\xb7 "

struct page {
	const struct status_view *view;
	struct buf *out;
	size_t row_count, incident_count;
};

/* --- Text. */

static void add_text(struct buf *out, const char *text)
{
	xml_add_text(out, span_str(text));
}

static bool is_set(const char *text)
{
	return text != NULL && text[0] != '\0' && strcmp(text, "-") != 0;
}

/* Append the prefix and the text, unless the text stands for no value. */
static void add_optional(struct buf *out, const char *prefix, const char *text)
{
	if (!is_set(text))
		return;
	buf_add_str(out, prefix);
	add_text(out, text);
}

static const char *label_of(enum health health)
{
	return health == HEALTH_UNKNOWN ? "no data" : health_names[health];
}

/* Append the time from one instant to another, rounded down to a readable precision. */
static void add_duration(struct buf *out, uint64_t from_ms, uint64_t to_ms)
{
	uint64_t s = to_ms > from_ms ? (to_ms - from_ms) / 1000 : 0;

	if (s < 60)
		buf_addf(out, "%" PRIu64 " s", s);
	else if (s < 3600)
		buf_addf(out, "%" PRIu64 " min", s / 60);
	else if (s < 48 * 3600)
		buf_addf(out, "%" PRIu64 " h %" PRIu64 " min", s / 3600, s / 60 % 60);
	else
		buf_addf(out, "%" PRIu64 " days", s / 86400);
}

static void add_date(struct buf *out, uint64_t time_ms)
{
	char text[CLOCK_TEXT_BYTES];

	(void)clock_text(time_ms, text);
	buf_addf(out, "%.10s %.8s UTC", text, text + 11);
}

/* Append a time relative to now. Its tooltip has the date. */
static void add_time(const struct page *p, uint64_t time_ms)
{
	uint64_t now_ms = p->view->now_ms;

	buf_add_str(p->out, "<span title='");
	add_date(p->out, time_ms);
	buf_add_str(p->out, time_ms > now_ms ? "'>in " : "'>");
	if (time_ms > now_ms)
		add_duration(p->out, now_ms, time_ms);
	else
		add_duration(p->out, time_ms, now_ms);
	buf_add_str(p->out, time_ms > now_ms ? "</span>" : " ago</span>");
}

static void add_output(struct buf *out, struct span text)
{
	struct span line;

	buf_add_str(out, "<pre>");
	while (text.len > 0 && span_cut(&text, '\n', &line)) {
		struct span field;

		while (span_cut(&line, '\t', &field)) {
			xml_add_text(out, field);
			buf_add_char(out, line.data == NULL ? '\n' : '\t');
		}
	}
	buf_add_str(out, "</pre>");
}

/* Append the query string for a range and a group, which is NULL for all groups. */
static void add_query(struct buf *out, const struct status_range *range, const char *group)
{
	buf_addf(out, "?range=%s", range->name);
	if (group == NULL)
		return;
	buf_add_str(out, "&amp;group=");
	for (const char *c = group; *c != '\0'; c++)
		if (isalnum((unsigned char)*c) || strchr("-._", *c) != NULL)
			buf_add_char(out, *c);
		else
			buf_addf(out, "%%%02X", (unsigned char)*c);
}

static const char *selected_group(const struct status_view *v)
{
	return v->query.has_group ? v->query.group : NULL;
}

static void add_json_link(const struct page *p, const char *group)
{
	buf_add_str(p->out, "<a href='status.json");
	add_query(p->out, p->view->query.range, group);
	buf_add_str(p->out, "'>JSON</a>");
}

/* --- Subjects. */

/* Append the history bar and the availability of count subjects. */
static void add_history(const struct page *p, const struct status_entry *entries, size_t count)
{
	const struct status_view *v = p->view;
	struct timeline_summary s = status_view_history(v, entries, count);
	uint64_t cell_ms = v->query.range->ms / TIMELINE_CELLS;

	buf_add_str(p->out, "<div class=bar role=img aria-label=history>");
	for (size_t i = 0; i < TIMELINE_CELLS; i++) {
		if (s.cells[i] == HEALTH_UP) {
			buf_add_str(p->out, "<i></i>");
			continue;
		}
		if (s.cells[i] == HEALTH_UNKNOWN) {
			buf_add_str(p->out, "<i class=unknown></i>");
			continue;
		}
		buf_addf(p->out, "<i class=%s title='%s in the ", health_names[s.cells[i]],
			 label_of(s.cells[i]));
		add_duration(p->out, 0, cell_ms);
		buf_add_str(p->out, " after ");
		add_date(p->out, v->now_ms - (TIMELINE_CELLS - i) * cell_ms);
		buf_add_str(p->out, "'></i>");
	}
	buf_add_str(p->out, "</div><span class=percent>");
	if (s.up_ms + s.down_ms == 0)
		buf_add_str(p->out, "\xe2\x80\x93");
	else if (s.down_ms == 0)
		buf_add_str(p->out, "100%");
	else
		buf_addf(p->out, "%.2f%%", timeline_summary_percent(&s, 100));
	buf_add_str(p->out, "</span>");
}

/* Start an item of a list with its icon, name and type. */
static void add_name(struct buf *out, enum health health, const char *name, enum subject_type type)
{
	status_style_add_icon(out, health);
	buf_add_str(out, "<div><span class=name>");
	add_text(out, name);
	buf_addf(out, "</span><small>%s", subject_type_names[type]);
}

static void add_state(const struct page *p, const struct status_entry *entry, const struct event *e)
{
	char cause[EVENT_CAUSE_TEXT_BYTES];
	struct buf *out = p->out;

	if (entry->type == SUBJECT_RECEIVER && entry->subject == NULL) {
		buf_add_str(out, "no failed deliveries"); /* it may never have been used */
		return;
	}
	buf_addf(out, "<span class=health>%s</span>", label_of(entry->health));
	if (entry->health == HEALTH_MAINTENANCE && e->maintenance_until_ms != UINT64_MAX) {
		buf_add_str(out, " ends ");
		add_time(p, e->maintenance_until_ms);
	}
	if (entry->subject == NULL || e->reason.kind == CAUSE_PENDING)
		return;
	if (entry->health == HEALTH_DEGRADED) {
		if (e->cause.kind != CAUSE_DEGRADED)
			add_optional(out, DOT, event_cause_text(e->cause, cause));
		return;
	}
	if (entry->health == HEALTH_MAINTENANCE || entry->health == HEALTH_ACKNOWLEDGED ||
	    entry->health == HEALTH_UNKNOWN)
		buf_addf(out, DOT "%s", peer_state_names[e->state]);
	buf_add_str(out, " for ");
	add_duration(out, e->since_ms, p->view->now_ms);
	if (e->state == PEER_DOWN || e->state == PEER_SUSPECT) {
		add_optional(out, DOT, event_cause_text(e->reason, cause));
		add_optional(out, DOT "blame: ", e->blame);
	}
	if (e->condition == SUPPRESSION_CONDITION_FLAPPING)
		buf_add_str(out, DOT "flapping");
}

static void add_time_fact(const struct page *p, const char *label, uint64_t time_ms)
{
	if (time_ms == 0)
		return;
	buf_addf(p->out, "<li>%s <b>", label);
	add_time(p, time_ms);
	buf_add_str(p->out, "</b></li>");
}

static void add_job_facts(const struct page *p, const struct job_details *d)
{
	if (d->running > 0)
		add_time_fact(p, "running, started", d->last_start_ms);
	if (d->last_end_ms != 0) {
		buf_add_str(p->out, "<li>last run <b>");
		add_time(p, d->last_end_ms);
		if (d->last_status >= 0)
			buf_addf(p->out, ", exit status %d", d->last_status);
		buf_add_str(p->out, "</b></li>");
	}
	if (d->last_success_ms != d->last_end_ms)
		add_time_fact(p, "last success", d->last_success_ms);
	add_time_fact(p, d->next_due_ms > p->view->now_ms ? "next due" : "was due", d->next_due_ms);
	if (is_set(d->schedule)) {
		add_optional(p->out, "<li>schedule <b>", d->schedule);
		buf_add_str(p->out, "</b></li>");
	}
}

static void add_probe_facts(const struct page *p, const struct probe_details *d)
{
	buf_add_str(p->out, "<li>");
	add_optional(p->out, "", d->target);
	buf_add_str(p->out, "</li>");
	if (d->checked_ms != 0)
		buf_addf(p->out, "<li>latency <b>%.*f ms</b></li>", d->latency_us < 10000,
			 (double)d->latency_us / 1000);
	add_time_fact(p,
		      d->certificate_expires_ms > p->view->now_ms ? "certificate expires"
								  : "certificate expired",
		      d->certificate_expires_ms);
}

/* Append the details of a job or probe, and the output that explains a problem. */
static void add_details(const struct page *p, const struct status_entry *entry, struct span output)
{
	struct status_details d = status_source_details(&p->view->source, entry);
	bool has_problem = entry->health < HEALTH_MAINTENANCE;

	if (d.job.output.len > 0)
		output = d.job.output;
	if (d.is_probe && output.len == 0 && d.probe.result != NULL)
		output = span_str(d.probe.result);
	if (!d.is_job && !d.is_probe && (!has_problem || output.len == 0))
		return;
	buf_add_str(p->out, "<div class='more meta'><ul class=facts>");
	if (d.is_job)
		add_job_facts(p, &d.job);
	if (d.is_probe)
		add_probe_facts(p, &d.probe);
	buf_add_str(p->out, "</ul>");
	if (output.len > 0 && has_problem) {
		add_output(p->out, output);
	} else if (output.len > 0 && d.is_job) {
		buf_add_str(p->out, "<details><summary>output</summary>");
		add_output(p->out, output);
		buf_add_str(p->out, "</details>");
	}
	buf_add_str(p->out, "</div>");
}

static void add_entry(const struct page *p, const struct status_entry *entry, bool is_tile)
{
	struct event e = status_entry_event(entry);

	buf_addf(p->out, "<li class='row %s%s'>", health_names[entry->health],
		 is_tile ? " card" : "");
	add_name(p->out, entry->health, entry->name, entry->type);
	add_optional(p->out, DOT, entry->labels.zone);
	buf_add_str(p->out, "</small><p class=meta>");
	add_state(p, entry, &e);
	buf_add_str(p->out, "</p></div>");
	if (!is_tile)
		add_history(p, entry, 1);
	add_details(p, entry, e.output);
	buf_add_str(p->out, "</li>\n");
}

/* --- Groups. */

static void add_group_head(const struct page *p, const struct status_group *g)
{
	const struct status_view *v = p->view;
	const char *separator = "";

	buf_addf(p->out, "<div class='row %s'>", health_names[g->totals.worst->health]);
	status_style_add_icon(p->out, g->totals.worst->health);
	buf_add_str(p->out, "<div><h3><a href='");
	add_query(p->out, v->query.range, g->name);
	buf_add_str(p->out, "'>");
	add_text(p->out, g->name[0] != '\0' ? g->name : "No group");
	buf_add_str(p->out, "</a></h3><small>");
	for (int i = 0; i < HEALTH_COUNT; i++)
		if (g->totals.counts[i] > 0) {
			buf_addf(p->out, "%s%zu %s", separator, g->totals.counts[i],
				 label_of((enum health)i));
			separator = ", ";
		}
	buf_add_str(p->out, "</small></div>");
	add_history(p, g->entries, g->totals.count);
	buf_add_str(p->out, "</div>");
}

/* Return how many of a group's subjects to show. */
static size_t rows_of(const struct page *p, const struct status_group *g)
{
	size_t count = g->totals.count, room = STATUS_PAGE_ROWS_MAX - p->row_count;

	if (!p->view->query.has_group && p->view->totals.count > STATUS_PAGE_OVERVIEW_MAX) {
		count = 0;
		while (count < g->totals.count && count < STATUS_PAGE_GROUP_ROWS_MAX &&
		       g->entries[count].health < HEALTH_UP)
			count++;
	}
	return count < room ? count : room;
}

static void add_group(struct page *p, const struct status_group *g)
{
	size_t count = rows_of(p, g), problems = 0;

	buf_add_str(p->out, "<section class='card group'>");
	add_group_head(p, g);
	buf_add_str(p->out, "<ul>\n");
	for (size_t i = 0; i < count; i++)
		add_entry(p, &g->entries[i], false);
	buf_add_str(p->out, "</ul>");
	p->row_count += count;
	for (size_t i = count; i < g->totals.count; i++)
		problems += g->entries[i].health < HEALTH_MAINTENANCE;
	if (count < g->totals.count) {
		buf_addf(p->out, "<p class=note>%zu not shown, ", g->totals.count - count);
		if (problems == 0)
			buf_add_str(p->out, "none with a problem. ");
		else
			buf_addf(p->out, "%zu with a problem. ", problems);
		if (p->view->query.has_group) {
			buf_add_str(p->out, "All are in the ");
			add_json_link(p, g->name);
		} else {
			buf_add_str(p->out, "<a href='");
			add_query(p->out, p->view->query.range, g->name);
			buf_add_str(p->out, "'>Show the group</a>");
		}
		buf_add_str(p->out, "</p>");
	}
	buf_add_str(p->out, "</section>\n");
}

static void add_groups(struct page *p)
{
	const struct status_view *v = p->view;

	if (v->query.has_group) {
		buf_add_str(p->out, "<p class=back><a href='");
		add_query(p->out, v->query.range, NULL);
		buf_add_str(p->out, "'>\xe2\x86\x90 All groups</a></p>");
	}
	if (v->group_count > 0)
		buf_addf(p->out,
			 "<p class='row axis'><span><small>%s ago</small><small>now</small></span>"
			 "<small>available</small></p>\n",
			 v->query.range->label);
	else if (v->query.has_group)
		buf_add_str(p->out,
			    "<div class=card><p class=note>This group has no subjects.</p></div>");
	for (size_t i = 0; i < v->group_count && i < STATUS_PAGE_GROUPS_MAX; i++)
		add_group(p, &v->groups[i]);
	if (v->group_count <= STATUS_PAGE_GROUPS_MAX)
		return;
	buf_addf(p->out, "<div class=card><p class=note>%zu more groups are in the ",
		 v->group_count - STATUS_PAGE_GROUPS_MAX);
	add_json_link(p, NULL);
	buf_add_str(p->out, "</p></div>\n");
}

/* --- Incidents, monitors and receivers. */

static enum health incident_health(const struct page *p, const struct incident *i)
{
	const struct subject *s =
		subject_table_find(p->view->source.subjects, span_str(i->name), i->type);

	if (i->ended_ms != 0)
		return health_parse(span_str(i->state));
	if (s != NULL && subject_last_event(s).condition == SUPPRESSION_CONDITION_MAINTENANCE)
		return HEALTH_MAINTENANCE;
	return i->is_acknowledged ? HEALTH_ACKNOWLEDGED : health_parse(span_str(i->state));
}

static void add_incident(void *arg, const struct incident *i)
{
	struct page *p = arg;
	bool is_open = i->ended_ms == 0;
	enum health health = incident_health(p, i);

	if (p->incident_count++ >= STATUS_PAGE_INCIDENTS_MAX)
		return;
	buf_addf(p->out, "<li class='row %s%s'>", health_names[health], is_open ? "" : " ended");
	add_name(p->out, health, i->name, i->type);
	add_optional(p->out, DOT, i->group);
	add_optional(p->out, DOT, i->zone);
	buf_add_str(p->out, "</small><p class=meta><span class=health>");
	add_text(p->out, i->state);
	buf_add_str(p->out, "</span>");
	if (i->cause != NULL && strcmp(i->cause, i->state) != 0)
		add_optional(p->out, DOT, i->cause);
	add_optional(p->out, DOT "blame: ", i->blame);
	if (health == HEALTH_MAINTENANCE)
		buf_add_str(p->out, DOT "in maintenance");
	buf_add_str(p->out, i->is_acknowledged ? DOT "acknowledged</p></div>" : "</p></div>");
	buf_addf(p->out, "<div class='when meta'><p%s ",
		 is_open         ? " class=health>open for"
		 : i->is_retired ? ">no longer monitored after"
				 : ">resolved after");
	add_duration(p->out, i->started_ms, is_open ? p->view->now_ms : i->ended_ms);
	buf_add_str(p->out, "</p><p title='incident ");
	add_text(p->out, i->id);
	buf_add_str(p->out, "'>");
	add_date(p->out, i->started_ms);
	buf_add_str(p->out, "</p></div></li>\n");
}

static void add_incidents(struct page *p)
{
	buf_addf(p->out,
		 "<h2>Incidents<small>last %s</small></h2><section class=card id=incidents>",
		 p->view->query.range->label);
	buf_add_str(p->out, "<ul>");
	status_view_each_incident(p->view, add_incident, p);
	buf_add_str(p->out, "</ul>");
	if (p->incident_count == 0)
		buf_add_str(p->out, "<p class=note>No incidents.</p>");
	if (p->incident_count > STATUS_PAGE_INCIDENTS_MAX) {
		buf_addf(p->out, "<p class=note>%zu more incidents are in the ",
			 p->incident_count - STATUS_PAGE_INCIDENTS_MAX);
		add_json_link(p, selected_group(p->view));
		buf_add_str(p->out, "</p>");
	}
	buf_add_str(p->out, "</section>\n");
}

static bool has_service_problem(const struct status_view *v)
{
	for (size_t i = 0; i < v->service_count; i++)
		if (v->services[i].health < HEALTH_MAINTENANCE)
			return true;
	return false;
}

static bool lists_own_monitor(const struct status_view *v)
{
	for (size_t i = 0; i < v->service_count; i++)
		if (v->services[i].type == SUBJECT_MONITOR &&
		    strcmp(v->services[i].name, v->name) == 0)
			return true;
	return false;
}

static void add_services(const struct page *p)
{
	const struct status_view *v = p->view;

	buf_add_str(p->out, "<h2>Monitors and receivers<small>");
	if (v->monitors.count > 1)
		buf_addf(p->out,
			 "%" PRIu32 " of %" PRIu32 " monitors are live; the quorum is %" PRIu32,
			 v->monitors.live, v->monitors.count, v->monitors.quorum);
	buf_add_str(p->out, "</small></h2><ul class=tiles id=services>");
	if (!lists_own_monitor(v)) {
		buf_add_str(p->out, "<li class='row up card'>");
		add_name(p->out, HEALTH_UP, v->name, SUBJECT_MONITOR);
		buf_add_str(p->out, "</small><p class=meta>serves this page</p></div></li>\n");
	}
	for (size_t i = 0; i < v->service_count; i++)
		add_entry(p, &v->services[i], true);
	buf_add_str(p->out, "</ul>\n");
}

/* --- The page. */

/* Return the health whose icon represents the whole page. */
static enum health overall_health(const struct status_totals *t)
{
	if (t->worst == NULL)
		return HEALTH_UNKNOWN;
	return t->level == NAGIOS_OK ? HEALTH_UP : t->worst->health;
}

static void add_head(const struct page *p, struct span verdict)
{
	const struct status_view *v = p->view;

	buf_add_str(p->out, "<!doctype html><html lang=en><meta charset=utf-8><meta name=viewport "
			    "content='width=device-width,initial-scale=1'><meta http-equiv=refresh "
			    "content=30><title>");
	xml_add_text(p->out, verdict);
	add_optional(p->out, " - ", v->name);
	buf_add_str(p->out, "</title>");
	status_style_add_favicon(p->out, overall_health(&v->totals));
	buf_add_str(p->out, "<style>");
	status_style_add_sheet(p->out);
	buf_add_str(p->out, "</style>\n<main><header><p><b>");
	add_text(p->out, v->name);
	buf_add_str(p->out, "</b><small>");
	add_date(p->out, v->now_ms);
	buf_add_str(p->out, "</small></p><nav aria-label=range>");
	for (size_t i = 0; i < STATUS_RANGES; i++) {
		buf_add_str(p->out, "<a href='");
		add_query(p->out, &status_ranges[i], selected_group(v));
		buf_addf(p->out, "'%s>%s</a>",
			 &status_ranges[i] == v->query.range ? " aria-current=page" : "",
			 status_ranges[i].label);
	}
	buf_add_str(p->out, "</nav></header>\n");
}

static void add_verdict(const struct page *p, struct span verdict)
{
	const struct status_totals *t = &p->view->totals;

	buf_addf(p->out, "<section id=verdict class='card %s'>",
		 nagios_name(status_totals_level(t)));
	status_style_add_icon(p->out, overall_health(t));
	buf_add_str(p->out, "<div><h1>");
	xml_add_text(p->out, verdict);
	buf_add_str(p->out, "</h1><ul>");
	for (int i = 0; i < HEALTH_COUNT; i++) {
		if (t->counts[i] == 0)
			continue;
		buf_addf(p->out, "<li class=%s>", health_names[i]);
		status_style_add_icon(p->out, (enum health)i);
		buf_addf(p->out, "<span><b>%zu</b> %s</span></li>", t->counts[i],
			 label_of((enum health)i));
	}
	buf_add_str(p->out, "</ul></div></section>\n");
}

static void add_footer(const struct page *p)
{
	buf_add_str(p->out, "<footer><ul><li><i></i>up</li>");
	for (int i = 0; i < HEALTH_COUNT; i++)
		if (i != HEALTH_UP)
			buf_addf(p->out, "<li><i class=%s></i>%s</li>", health_names[i],
				 label_of((enum health)i));
	buf_add_str(p->out, "</ul><p>");
	add_json_link(p, selected_group(p->view));
	buf_add_str(p->out, DOT "<a href=metrics>Metrics</a></p></footer></main></html>\n");
}

void status_page_write(const struct status_view *v, struct buf *out)
{
	struct buf verdict = BUF_INIT(LIMIT_LOG_LINE_BYTES);
	struct page p = { .view = v, .out = out };

	status_view_add_verdict(v, &verdict);
	add_head(&p, buf_span(&verdict));
	add_verdict(&p, buf_span(&verdict));
	if (has_service_problem(v))
		add_services(&p); /* first, because it puts the rest of the page in doubt */
	add_groups(&p);
	add_incidents(&p);
	if (!has_service_problem(v))
		add_services(&p);
	add_footer(&p);
	buf_release(&verdict);
}
