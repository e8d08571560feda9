/*
 * Renders a monitor's status page as HTML: the overview, and a page for each subject, such as a
 * sender, job or probe.
 *
 * The pages must work without JavaScript, so everything that a reader can select is a link with a
 * query string. Links are relative, so that they work behind a proxy under any path.
 */
#include "engine/hbmon/status/status_page.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/limit.h"
#include "base/num.h"
#include "base/url.h"
#include "codec/xml.h"
#include "engine/hbmon/notify/wording.h"
#include "engine/hbmon/status/status_style.h"

#include "base/banned.h"

#define DOT " \xc2\xb7 " /* a middle dot, which separates the items of a line */
#define EN_DASH "\xe2\x80\x93"

enum {
	PROBLEMS_MAX = 12 /* rows at the top of the overview */
};

struct page {
	const struct status_view *view;
	struct buf *out;
	size_t row_count, incident_count;
	const struct status_entry *problems[PROBLEMS_MAX]; /* the other lists omit these */
	size_t problem_count;
};

static bool is_subject_page(const struct page *p)
{
	return p->view->query.subject[0] != '\0';
}

/* Return whether a subject needs attention. enum health is ordered from the most urgent. */
static bool has_problem(const struct status_entry *entry)
{
	return entry->health < HEALTH_MAINTENANCE;
}

/* Return whether a subject is in the list of problems at the top of the overview. */
static bool is_in_problem_list(const struct page *p, const struct status_entry *entry)
{
	for (size_t i = 0; i < p->problem_count; i++)
		if (p->problems[i] == entry)
			return true;
	return false;
}

/* --- Text. */

static void add_text(struct buf *out, const char *text)
{
	xml_add_text(out, span_str(text));
}

/* Append the prefix and the text, unless the text stands for no value. */
static void add_optional(struct buf *out, const char *prefix, const char *text)
{
	if (!event_has_value(text))
		return;
	buf_add_str(out, prefix);
	add_text(out, text);
}

static const char *label_of(enum health health)
{
	return health == HEALTH_UNKNOWN ? "no data" : health_names[health];
}

static void add_date(struct buf *out, uint64_t time_ms)
{
	buf_add_str(out, "<time>");
	wording_add_time(out, time_ms);
	buf_add_str(out, "</time>");
}

/* Append a time relative to now. Its tooltip has the date. */
static void add_time(const struct page *p, uint64_t time_ms)
{
	uint64_t now_ms = p->view->now_ms;

	buf_add_str(p->out, "<span title='");
	wording_add_time(p->out, time_ms);
	buf_add_str(p->out, time_ms > now_ms ? "'>in " : "'>");
	if (time_ms > now_ms)
		wording_add_duration(p->out, now_ms, time_ms);
	else
		wording_add_duration(p->out, time_ms, now_ms);
	buf_add_str(p->out, time_ms > now_ms ? "</span>" : " ago</span>");
}

/* Append the output of a job or check, if any, as a block that the reader can expand. */
static void add_output(struct buf *out, struct span text, bool is_open)
{
	struct span line;

	if (text.len == 0)
		return;
	buf_addf(out, "<details class='more meta'%s><summary>output</summary><pre>",
		 is_open ? " open" : "");
	/* Escape each field separately, to keep the tabs and newlines between them. */
	while (text.len > 0 && span_cut(&text, '\n', &line)) {
		struct span field;

		while (span_cut(&line, '\t', &field)) {
			xml_add_text(out, field);
			/* span_cut sets line.data to NULL after the last field. */
			buf_add_char(out, line.data == NULL ? '\n' : '\t');
		}
	}
	buf_add_str(out, "</pre></details>");
}

/* Append the query string that selects q. */
static void add_query(struct buf *out, struct status_query q)
{
	buf_addf(out, "?range=%s", q.range->name);
	if (q.subject[0] != '\0') {
		buf_add_str(out, "&amp;");
		wording_add_parameter(out, q.type, q.subject);
	} else if (q.has_group) {
		buf_add_str(out, "&amp;group=");
		url_encode(span_str(q.group), "-._", out);
	}
}

/* Return the query for a group, which is NULL for all groups. */
static struct status_query query_of(const struct page *p, const char *group)
{
	struct status_query q = { .range = p->view->query.range, .has_group = group != NULL };

	(void)snprintf(q.group, sizeof(q.group), "%s", q.has_group ? group : "");
	return q;
}

static void add_json_link(const struct page *p, struct status_query q)
{
	buf_add_str(p->out, "<a href='status.json");
	add_query(p->out, q);
	buf_add_str(p->out, "'>JSON</a>");
}

/* --- Subjects. */

/* Append the history bar and the availability of count subjects. */
static void add_history(const struct page *p, const struct status_entry *entries, size_t count)
{
	const struct status_view *v = p->view;
	struct timeline_summary summary = status_view_history(v, entries, count);
	uint64_t cell_ms = v->query.range->ms / TIMELINE_CELLS;

	buf_add_str(p->out, "<div class=bar role=img aria-label=history>");
	for (size_t i = 0; i < TIMELINE_CELLS; i++) {
		if (summary.cells[i] == HEALTH_UP) {
			buf_add_str(p->out, "<i></i>"); /* a cell without a class is up */
			continue;
		}
		if (summary.cells[i] == HEALTH_UNKNOWN) {
			buf_add_str(p->out, "<i class=unknown></i>");
			continue;
		}
		/* Any other cell has a tooltip that says what happened, and when. */
		buf_addf(p->out, "<i class=%s title='%s in the ", health_names[summary.cells[i]],
			 label_of(summary.cells[i]));
		wording_add_duration(p->out, 0, cell_ms);
		buf_add_str(p->out, " after ");
		wording_add_time(p->out, v->now_ms - (TIMELINE_CELLS - i) * cell_ms);
		buf_add_str(p->out, "'></i>");
	}
	buf_add_str(p->out, "</div><span class=percent>");
	if (summary.up_ms + summary.down_ms == 0)
		buf_add_str(p->out, EN_DASH); /* no data */
	else if (summary.down_ms == 0)
		buf_add_str(p->out, "100%");
	else
		buf_addf(p->out, "%.2f%%", timeline_summary_percent(&summary, 100));
	buf_add_str(p->out, "</span>");
}

/* Start an item of a list with an icon, and a label that links to a subject's page. */
static void add_name(const struct page *p, enum health health, const struct incident *about,
		     const char *label)
{
	status_style_add_icon(p->out, health);
	buf_addf(p->out, "<div><a href='?range=%s&amp;", p->view->query.range->name);
	wording_add_parameter(p->out, about->type, about->name);
	buf_add_str(p->out, "' class=name>");
	add_text(p->out, label);
	buf_add_str(p->out, "</a><small>");
}

/* Append the cause and the blame in the words of an alert. */
static void add_cause(struct buf *out, const char *prefix, const struct incident *i)
{
	struct buf text = BUF_INIT(LIMIT_BLOCK_BYTES);

	wording_add_cause(&text, i);
	if (event_has_value(i->blame)) {
		buf_add_str(&text, DOT "at fault: ");
		wording_add_blame(&text, i->blame);
	}
	add_optional(out, prefix, text.data);
	buf_release(&text);
}

/*
 * Append the line that gives a subject's health, how long that has lasted, and its cause. event is
 * the subject's last event, and incident describes the cause.
 */
static void add_state(const struct page *p, const struct status_entry *entry,
		      const struct event *event, const struct incident *incident)
{
	struct buf *out = p->out;

	/* entry->subject is NULL if the subject has had no event yet. */
	if (entry->type == SUBJECT_RECEIVER && entry->subject == NULL) {
		buf_add_str(out, "no failed deliveries"); /* it may never have been used */
		return;
	}
	buf_addf(out, "<span class=health>%s</span>", label_of(entry->health));
	/* UINT64_MAX is maintenance without an end. */
	if (entry->health == HEALTH_MAINTENANCE && event->maintenance_until_ms != UINT64_MAX) {
		buf_add_str(out, " ends ");
		add_time(p, event->maintenance_until_ms);
	}
	/* Without an event, or before a job's first result, there is nothing more to say. */
	if (entry->subject == NULL || event->reason.kind == CAUSE_PENDING)
		return;
	if (entry->health == HEALTH_DEGRADED) {
		add_cause(out, DOT, incident);
		return;
	}
	/* These labels do not show whether the subject is up or down, so add its state. */
	if (entry->health == HEALTH_MAINTENANCE || entry->health == HEALTH_ACKNOWLEDGED ||
	    entry->health == HEALTH_UNKNOWN)
		buf_addf(out, DOT "%s", peer_state_names[event->state]);
	buf_add_str(out, " for ");
	wording_add_duration(out, event->since_ms, p->view->now_ms);
	if (event->state == PEER_DOWN || event->state == PEER_SUSPECT)
		add_cause(out, DOT, incident);
	if (event->condition == SUPPRESSION_CONDITION_FLAPPING)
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

/* Append list items with the times of a job's runs and its schedule. A time of 0 is omitted. */
static void add_job_facts(const struct page *p, const struct job_details *job)
{
	if (job->running > 0)
		add_time_fact(p, "running, started", job->last_start_ms);
	if (job->last_end_ms != 0) {
		buf_add_str(p->out, "<li>last run <b>");
		add_time(p, job->last_end_ms);
		if (job->last_status >= 0) /* negative if it is unknown */
			buf_addf(p->out, ", exit status %d", job->last_status);
		buf_add_str(p->out, "</b></li>");
	}
	/* Show the last success only if that was not the last run. */
	if (job->last_success_ms != job->last_end_ms)
		add_time_fact(p, "last success", job->last_success_ms);
	add_time_fact(p, job->next_due_ms > p->view->now_ms ? "next due" : "was due",
		      job->next_due_ms);
	if (event_has_value(job->schedule)) {
		add_optional(p->out, "<li>schedule <b>", job->schedule);
		buf_add_str(p->out, "</b></li>");
	}
}

static void add_probe_facts(const struct page *p, const struct probe_details *d, bool shows_target)
{
	if (shows_target) {
		buf_add_str(p->out, "<li>");
		add_optional(p->out, "", d->target);
		buf_add_str(p->out, "</li>");
	}
	/* Show one decimal below 10 ms. */
	if (d->checked_ms != 0)
		buf_addf(p->out, "<li>latency <b>%.*f ms</b></li>", d->latency_us < 10000 ? 1 : 0,
			 (double)d->latency_us / 1000);
	add_time_fact(p,
		      d->certificate_expires_ms > p->view->now_ms ? "certificate expires"
								  : "certificate expired",
		      d->certificate_expires_ms);
}

/* Return whether a probe's row shows its target. The cause of a failure already includes it. */
static bool shows_probe_target(const struct page *p, const struct status_entry *entry,
			       bool is_problem)
{
	return is_subject_page(p) || !is_problem || entry->health == HEALTH_UNKNOWN;
}

/* Append the row of one subject: its name, state, history bar, job or probe facts, and output. */
static void add_entry(const struct page *p, const struct status_entry *entry)
{
	struct status_details details = status_source_details(&p->view->source, entry);
	struct event event = status_entry_event(entry);
	bool is_problem = has_problem(entry);
	/* The services (monitors, the quorum and receivers) are at the end of the entries. */
	bool is_service = p->view->service_count > 0 && entry >= p->view->services;
	bool is_degraded = entry->health == HEALTH_DEGRADED;
	char cause[EVENT_CAUSE_TEXT_BYTES];
	bool shows_output;
	/* Describe the subject as an incident, so that the wording of alerts can be used. */
	struct incident incident = {
		.type = entry->type,
		.name = entry->name,
		/* reason says why the state began, and cause why the last event occurred. */
		.cause = event_cause_text(is_degraded ? event.cause : event.reason, cause),
		.blame = is_degraded ? NULL : event.blame,
		.output = details.job.output.len > 0 ? details.job.output : event.output
	};

	if (incident.output.len == 0 && details.probe.result != NULL)
		incident.output = span_str(details.probe.result);
	buf_addf(p->out, "<li class='row %s'>", health_names[entry->health]);
	add_name(p, entry->health, &incident, status_entry_title(entry));
	buf_add_str(p->out, subject_type_names[entry->type]);
	/* The link shows the title, so add the name. */
	if (entry->labels.title != NULL)
		add_optional(p->out, " ", entry->name);
	/* The list of problems has no group headings, so add the group. */
	if (is_in_problem_list(p, entry))
		add_optional(p->out, DOT, entry->labels.group);
	add_optional(p->out, DOT, entry->labels.zone);
	buf_add_str(p->out, "</small><p class=meta>");
	add_state(p, entry, &event, &incident);
	buf_add_str(p->out, "</p></div>");
	/* The overview shows no history for the services. */
	if (!is_service || is_subject_page(p))
		add_history(p, entry, 1);
	if (details.is_job || details.is_probe) {
		buf_add_str(p->out, "<ul class='more meta facts'>");
		if (details.is_job)
			add_job_facts(p, &details.job);
		else
			add_probe_facts(p, &details.probe,
					shows_probe_target(p, entry, is_problem));
		buf_add_str(p->out, "</ul>");
	}
	if (details.is_job)
		shows_output = !is_subject_page(p); /* that page shows the output of each run */
	else /* unless the output has already been given as the cause */
		shows_output = is_problem && !wording_has_reason(&incident);
	if (shows_output) {
		bool is_expanded = is_problem && p->problem_count <= 1;

		add_output(p->out, incident.output, is_expanded);
	}
	buf_add_str(p->out, "</li>\n");
}

/* --- Groups. */

/* Append a group's heading: its name, its number of subjects with each health, and its history. */
static void add_group_head(const struct page *p, const struct status_group *g)
{
	const char *separator = "";

	buf_addf(p->out, "<div class='row %s'>", health_names[g->totals.worst->health]);
	status_style_add_icon(p->out, g->totals.worst->health);
	buf_add_str(p->out, "<div><h3><a href='");
	add_query(p->out, query_of(p, g->name));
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

/*
 * Return how many of a group's first subjects to show, including those in the list of problems. The
 * subjects are sorted with the most urgent first.
 */
static size_t rows_to_show(const struct page *p, const struct status_group *g)
{
	size_t count = g->totals.count;
	size_t rows_left = STATUS_PAGE_ROWS_MAX - num_min(p->row_count, STATUS_PAGE_ROWS_MAX);

	/* An overview of many subjects shows only those that are more urgent than HEALTH_UP. */
	if (!p->view->query.has_group && p->view->totals.count > STATUS_PAGE_OVERVIEW_MAX) {
		count = 0;
		while (count < g->totals.count && count < STATUS_PAGE_GROUP_ROWS_MAX &&
		       g->entries[count].health < HEALTH_UP)
			count++;
	}
	count = count < rows_left ? count : rows_left;
	/* Subjects in the list of problems are shown there, whatever the limits. */
	while (count < g->totals.count && is_in_problem_list(p, &g->entries[count]))
		count++;
	return count;
}

/* Append a group's card: its heading, the rows that fit, and a note about the omitted subjects. */
static void add_group(struct page *p, const struct status_group *g)
{
	size_t shown = rows_to_show(p, g);
	size_t omitted_problems = 0;

	buf_add_str(p->out, "<section class='card group'>");
	add_group_head(p, g);
	buf_add_str(p->out, "<ul>\n");
	for (size_t i = 0; i < shown; i++)
		if (!is_in_problem_list(p, &g->entries[i]))
			add_entry(p, &g->entries[i]);
	buf_add_str(p->out, "</ul>");
	p->row_count += shown;
	for (size_t i = shown; i < g->totals.count; i++)
		omitted_problems += has_problem(&g->entries[i]) ? 1 : 0;
	if (shown < g->totals.count) {
		buf_addf(p->out, "<p class=note>%zu not shown, ", g->totals.count - shown);
		if (omitted_problems == 0)
			buf_add_str(p->out, "none with a problem. ");
		else
			buf_addf(p->out, "%zu with a problem. ", omitted_problems);
		/* Link to a fuller view: the group's page, or from that page, the JSON. */
		if (p->view->query.has_group) {
			buf_add_str(p->out, "All are in the ");
			add_json_link(p, p->view->query);
		} else {
			buf_add_str(p->out, "<a href='");
			add_query(p->out, query_of(p, g->name));
			buf_add_str(p->out, "'>Show the group</a>");
		}
		buf_add_str(p->out, "</p>");
	}
	buf_add_str(p->out, "</section>\n");
}

static void add_axis(const struct page *p)
{
	const struct status_view *v = p->view;

	if (v->query.has_group || is_subject_page(p))
		buf_addf(p->out,
			 "<p class=back><a href='?range=%s'>\xe2\x86\x90 All groups</a></p>",
			 v->query.range->name);
	if (v->group_count > 0 || (is_subject_page(p) && v->entry_count > 0))
		buf_addf(p->out,
			 "<p class='row axis'><span><small>%s ago</small><small>now</small></span>"
			 "<small>available</small></p>\n",
			 v->query.range->label);
}

/* Append the cards of the first STATUS_PAGE_GROUPS_MAX groups, and a note about any others. */
static void add_groups(struct page *p)
{
	const struct status_view *v = p->view;

	if (v->group_count == 0 && v->query.has_group)
		buf_add_str(p->out,
			    "<div class=card><p class=note>This group has no subjects.</p></div>");
	for (size_t i = 0; i < v->group_count && i < STATUS_PAGE_GROUPS_MAX; i++)
		add_group(p, &v->groups[i]);
	if (v->group_count <= STATUS_PAGE_GROUPS_MAX)
		return;
	buf_addf(p->out, "<div class=card><p class=note>%zu more group%s in the ",
		 v->group_count - STATUS_PAGE_GROUPS_MAX,
		 num_plural(v->group_count - STATUS_PAGE_GROUPS_MAX));
	add_json_link(p, p->view->query);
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

/* Return the end of the opening tag, and the word, for the state of an incident. */
static const char *incident_state_html(const struct incident *i, bool is_open)
{
	if (is_open)
		return " class=health>open for ";
	return i->is_retired ? ">closed" : ">resolved";
}

/* Count an incident, and append its row unless STATUS_PAGE_INCIDENTS_MAX have been shown. */
static void add_incident(void *arg, const struct incident *incident)
{
	struct page *p = arg;
	bool is_open = incident->ended_ms == 0;
	enum health health = incident_health(p, incident);
	struct buf clause = BUF_INIT(LIMIT_LOG_LINE_BYTES);

	if (p->incident_count++ >= STATUS_PAGE_INCIDENTS_MAX)
		return;
	buf_addf(p->out, "<li class='row %s%s'>", health_names[health], is_open ? "" : " ended");
	status_view_add_clause(incident, &clause);
	add_name(p, health, incident, clause.data);
	buf_release(&clause);
	add_optional(p->out, "", incident->group);
	add_optional(p->out, event_has_value(incident->group) ? DOT : "", incident->zone);
	buf_add_str(p->out, "</small><p class=meta>");
	/* The overview omits the cause of an open incident, which the subject's row shows. */
	if (!is_open || is_subject_page(p))
		add_cause(p->out, "", incident);
	else
		buf_add_str(p->out, severity_names[incident->severity]);
	if (health == HEALTH_MAINTENANCE)
		buf_add_str(p->out, DOT "in maintenance");
	buf_add_str(p->out,
		    incident->is_acknowledged ? DOT "acknowledged</p></div>" : "</p></div>");
	buf_add_str(p->out, "<div class='when meta'><p");
	buf_add_str(p->out, incident_state_html(incident, is_open));
	if (is_open)
		wording_add_duration(p->out, incident->started_ms, p->view->now_ms);
	buf_add_str(p->out, "</p><p title='incident ");
	add_text(p->out, incident->id);
	buf_add_str(p->out, "'>");
	add_date(p->out, incident->started_ms);
	buf_add_str(p->out, "</p></div>");
	/* Only a subject's page has the output, unless that has been given as the cause. */
	if (is_subject_page(p) && !wording_has_reason(incident))
		add_output(p->out, incident->output, /* is_open */ false);
	buf_add_str(p->out, "</li>\n");
}

/* Append the section that lists the incidents, with a note if there are none or too many. */
static void add_incidents(struct page *p)
{
	buf_addf(p->out,
		 "<h2>Incidents<small>last %s</small></h2><section class=card id=incidents><ul>",
		 is_subject_page(p) ? "30 days" : p->view->query.range->label);
	status_view_each_incident(p->view, add_incident, p);
	buf_add_str(p->out, "</ul>");
	if (p->incident_count == 0)
		buf_add_str(p->out, "<p class=note>No incidents.</p>");
	if (p->incident_count > STATUS_PAGE_INCIDENTS_MAX) {
		buf_addf(p->out, "<p class=note>%zu more incident%s in the ",
			 p->incident_count - STATUS_PAGE_INCIDENTS_MAX,
			 num_plural(p->incident_count - STATUS_PAGE_INCIDENTS_MAX));
		add_json_link(p, p->view->query);
		buf_add_str(p->out, "</p>");
	}
	buf_add_str(p->out, "</section>\n");
}

static bool lists_own_monitor(const struct status_view *v)
{
	for (size_t i = 0; i < v->service_count; i++)
		if (v->services[i].type == SUBJECT_MONITOR &&
		    strcmp(v->services[i].name, v->name) == 0)
			return true;
	return false;
}

/* Append the section that lists the monitors, the quorum and the receivers. */
static void add_services(const struct page *p)
{
	const struct status_view *v = p->view;

	buf_add_str(p->out, "<h2>Monitors and receivers<small>");
	if (v->monitors.count > 1)
		buf_addf(p->out,
			 "%" PRIu32 " of %" PRIu32 " monitors are live; the quorum is %" PRIu32,
			 v->monitors.live, v->monitors.count, v->monitors.quorum);
	buf_add_str(p->out, "</small></h2><section class=card id=services><ul>");
	/* Always show the monitor that serves the page, even if it is not among the subjects. */
	if (!lists_own_monitor(v)) {
		buf_add_str(p->out, "<li class='row up'>");
		status_style_add_icon(p->out, HEALTH_UP);
		buf_add_str(p->out, "<div><span class=name>");
		add_text(p->out, v->name);
		buf_add_str(p->out,
			    "</span><small>monitor</small><p class=meta>serves this page</p>"
			    "</div></li>\n");
	}
	for (size_t i = 0; i < v->service_count; i++)
		if (!is_in_problem_list(p, &v->services[i]))
			add_entry(p, &v->services[i]);
	buf_add_str(p->out, "</ul></section>\n");
}

/* --- The page of one subject. */

static uint64_t run_ms(const struct page *p, const struct job_run *run)
{
	uint64_t end_ms = run->phase == JOB_ATTACHED ? p->view->now_ms : run->phase_ms;

	return end_ms - num_min(end_ms, run->start_ms);
}

static enum health run_health(bool is_success, bool has_ended)
{
	if (is_success)
		return HEALTH_UP;
	return has_ended ? HEALTH_DOWN : HEALTH_UNKNOWN;
}

/* Return the words for a run that has not failed. */
static const char *run_words(const struct job_run *run, bool is_success)
{
	if (is_success)
		return "it succeeded";
	return run->phase == JOB_ATTACHED ? "it is running" : "it has not reported its end";
}

/*
 * Append the row of one run of a job: its start, its outcome, a bar for its duration relative to
 * longest_ms, and its output, which is expanded for the latest run.
 */
static void add_run(const struct page *p, const struct job_run_details *d, uint64_t longest_ms,
		    bool is_latest)
{
	const struct job_run *run = &d->run;
	bool has_ended = run->phase == JOB_ENDED || run->phase == JOB_LOST;
	bool is_success = run->phase == JOB_ENDED && run->status == 0;
	enum health health = run_health(is_success, has_ended);
	struct event_cause cause = { run->phase == JOB_LOST ? CAUSE_GONE : CAUSE_EXIT,
				     run->status };
	char cause_text[EVENT_CAUSE_TEXT_BYTES];
	uint64_t duration_ms = run_ms(p, run);

	buf_addf(p->out, "<li class='row %s'>", health_names[health]);
	status_style_add_icon(p->out, health);
	buf_add_str(p->out, "<div>");
	add_date(p->out, run->start_ms);
	buf_add_str(p->out, "<p class=meta>");
	if (health == HEALTH_DOWN)
		add_cause(p->out, "",
			  &(struct incident){ .type = SUBJECT_JOB,
					      .cause = event_cause_text(cause, cause_text) });
	else
		buf_add_str(p->out, run_words(run, is_success));
	buf_addf(p->out,
		 "</p></div><svg class=bar aria-hidden=true>"
		 "<rect height=8 width='%.1f%%'/></svg><span class=percent>",
		 100 * (double)duration_ms / (double)longest_ms);
	if (duration_ms == 0) /* a ping has reported only the start or only the end */
		buf_add_str(p->out, EN_DASH);
	else if (duration_ms < 10000)
		buf_addf(p->out, "%.2fs", (double)duration_ms / 1000);
	else
		wording_add_duration(p->out, 0, duration_ms);
	buf_add_str(p->out, "</span>");
	add_output(p->out, d->output, is_latest);
	buf_add_str(p->out, "</li>\n");
}

static void add_runs(const struct page *p, const struct job_details *d)
{
	uint64_t longest_ms = 1;

	for (size_t i = 0; i < d->run_count; i++)
		longest_ms = num_max(longest_ms, run_ms(p, &d->runs[i].run));
	buf_add_str(p->out, "<h2>Latest runs<small>start and duration</small></h2>"
			    "<section class=card id=runs><ul>");
	for (size_t i = 0; i < d->run_count; i++)
		add_run(p, &d->runs[i], longest_ms, i == 0);
	buf_add_str(p->out, "</ul></section>\n");
}

static double mean_ms(const struct probe_bucket *b)
{
	return (double)b->total_us / 1000 / (double)num_max(b->checks - b->failed, 1);
}

/* Round up to one significant digit. */
static double round_axis(double ms)
{
	uint64_t us = (uint64_t)(ms * 1000), unit = 1;

	while (us / unit >= 10)
		unit *= 10;
	us = (us + unit - 1) / unit * unit;
	return (double)us / 1000;
}

/*
 * Append a probe's graph, with the mean latency above its axis and the share of failed checks
 * below. The SVG is 100 units high, and one unit wide for each bucket of time.
 */
static void add_graph(const struct page *p, const struct probe_history *history)
{
	const struct status_range *range = p->view->query.range;
	struct probe_bucket buckets[PROBE_HISTORY_BUCKETS];
	uint64_t checks = 0, failed = 0;
	double axis_max_ms = 0.001; /* not 0, because it is a divisor */

	probe_history_read(history, range->ms, p->view->now_ms, buckets);
	for (size_t i = 0; i < PROBE_HISTORY_BUCKETS; i++) {
		axis_max_ms =
			mean_ms(&buckets[i]) > axis_max_ms ? mean_ms(&buckets[i]) : axis_max_ms;
		checks += buckets[i].checks;
		failed += buckets[i].failed;
	}
	axis_max_ms = round_axis(axis_max_ms);
	buf_addf(p->out,
		 "<h2>Latency and failures</h2><section class='card meta' id=graph>"
		 "<p>Mean latency</p><ul><li>%g ms<li>%g ms<li>0 ms<li>failed</ul>"
		 "<svg role=img aria-label=graph "
		 "viewBox='0 0 %d 100' preserveAspectRatio=none>",
		 axis_max_ms, axis_max_ms / 2, PROBE_HISTORY_BUCKETS);
	for (const struct probe_bucket *bucket = buckets; bucket < buckets + PROBE_HISTORY_BUCKETS;
	     bucket++) {
		if (bucket->checks == 0)
			continue;
		/*
		 * Draw two bars, each 0.8 wide. The latency rises from y = 70, by up to 70. The
		 * failures hang from y = 72, by 2 to 28 if any check has failed.
		 */
		buf_addf(p->out,
			 "\n<g><path class=latency d='M%td.1 70h.8v-%.1fh-.8z'/>"
			 "<path class=down d='M%td.1 72h.8v%.1fh-.8z'/><title>mean %.1f ms, "
			 "maximum %.1f ms, %" PRIu32 " of %" PRIu32 " checks failed after ",
			 bucket - buckets, 70 * mean_ms(bucket) / axis_max_ms, bucket - buckets,
			 bucket->failed == 0 ? 0 : 2 + 26.0 * bucket->failed / bucket->checks,
			 mean_ms(bucket), bucket->max_us / 1000.0, bucket->failed, bucket->checks);
		wording_add_time(p->out, bucket->start_ms);
		buf_add_str(p->out, "</title></g>");
	}
	buf_addf(p->out,
		 "</svg><p><span>%s ago</span><span>%" PRIu64 " of %" PRIu64
		 " checks failed</span><span>now</span></p></section>\n",
		 range->label, failed, checks);
}

/* Append the body of one subject's page. entry is NULL if no such subject is monitored. */
static void add_subject(struct page *p)
{
	const struct status_entry *entry = p->view->entries;
	struct status_details details = { .is_job = false };

	add_axis(p);
	if (entry != NULL) {
		buf_add_str(p->out, "<section class=card><ul>");
		add_entry(p, entry);
		details = status_source_details(&p->view->source, entry);
		buf_add_str(p->out, "</ul></section>\n");
	}
	if (details.is_probe)
		add_graph(p, details.probe.history);
	add_incidents(p);
	if (details.job.run_count > 0)
		add_runs(p, &details.job);
}

/* --- The page. */

/* Return the health whose icon represents the whole page. */
static enum health overall_health(const struct page *p)
{
	const struct status_totals *t = &p->view->totals;

	if (is_subject_page(p) && p->view->entry_count > 0)
		return p->view->entries->health;
	if (t->worst == NULL)
		return HEALTH_UNKNOWN;
	return t->level == NAGIOS_OK ? HEALTH_UP : t->worst->health;
}

/*
 * Append the HTML head, and the page's header with the title, the date and a link for each range.
 */
static void add_head(const struct page *p, struct span verdict)
{
	const struct status_view *v = p->view;
	const char *title = v->source.title != NULL ? v->source.title : v->name;
	struct status_query query = v->query;

	/* Only the overview reloads itself: on a subject's page, that would close opened output. */
	buf_addf(p->out,
		 "<!doctype html><html lang=en><meta charset=utf-8><meta name=viewport "
		 "content='width=device-width,initial-scale=1'>%s<title>",
		 is_subject_page(p) ? "" : "<meta http-equiv=refresh content=30>");
	xml_add_text(p->out, verdict);
	add_optional(p->out, " - ", title);
	buf_add_str(p->out, "</title>");
	status_style_add_favicon(p->out, overall_health(p));
	buf_add_str(p->out, "<style>");
	status_style_add_sheet(p->out);
	buf_add_str(p->out, "</style>\n<main><header><p><b>");
	add_text(p->out, title);
	buf_add_str(p->out, "</b><small>");
	add_date(p->out, v->now_ms);
	buf_add_str(p->out, "</small></p><nav aria-label=range>");
	for (size_t i = 0; i < STATUS_RANGES; i++) {
		buf_add_str(p->out, "<a href='");
		query.range = &status_ranges[i];
		add_query(p->out, query);
		buf_addf(p->out, "'%s>%s</a>",
			 &status_ranges[i] == v->query.range ? " aria-current=page" : "",
			 status_ranges[i].label);
	}
	buf_add_str(p->out, "</nav></header>\n");
}

/* Append the banner with the overall verdict, and in the overview the count for each health. */
static void add_verdict(const struct page *p, struct span verdict)
{
	const struct status_totals *totals = &p->view->totals;

	buf_addf(p->out, "<section id=verdict class='card %s'>",
		 is_subject_page(p) ? health_names[overall_health(p)]
				    : nagios_name(status_totals_level(totals)));
	status_style_add_icon(p->out, overall_health(p));
	buf_add_str(p->out, "<div><h1>");
	xml_add_text(p->out, verdict);
	buf_add_str(p->out, "</h1><ul>");
	for (int i = 0; i < HEALTH_COUNT; i++) {
		if (totals->counts[i] == 0 || is_subject_page(p))
			continue;
		buf_addf(p->out, "<li class=%s>", health_names[i]);
		status_style_add_icon(p->out, (enum health)i);
		buf_addf(p->out, "<span><b>%zu</b> %s</span></li>", totals->counts[i],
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
	add_json_link(p, p->view->query);
	buf_add_str(p->out, DOT "<a href=metrics>Metrics</a></p></footer></main>");
	status_style_add_script(p->out);
	buf_add_str(p->out, "</html>\n");
}

/*
 * Fill the list of problems at the top of the page with up to PROBLEMS_MAX subjects of all groups,
 * the most urgent first. enum health is ordered by urgency, and the values before
 * HEALTH_MAINTENANCE are problems.
 */
static void select_problems(struct page *p)
{
	const struct status_view *v = p->view;

	for (int health = 0; health < HEALTH_MAINTENANCE; health++)
		for (size_t i = 0; i < v->entry_count && p->problem_count < PROBLEMS_MAX; i++) {
			/*
			 * The services (monitors, the quorum and receivers) are the last entries.
			 * Begin with them, and wrap around, because their failure puts the rest in
			 * doubt.
			 */
			size_t index = (v->entry_count - v->service_count + i) % v->entry_count;

			/* The page of one group lists only the services here. */
			if ((int)v->entries[index].health != health ||
			    (v->query.has_group && i >= v->service_count))
				continue;
			p->problems[p->problem_count++] = &v->entries[index];
		}
}

static void add_problems(const struct page *p)
{
	if (p->problem_count == 0)
		return;
	buf_add_str(p->out, "<section class=card id=problems><ul>");
	for (size_t i = 0; i < p->problem_count; i++)
		add_entry(p, p->problems[i]);
	buf_add_str(p->out, "</ul></section>\n");
}

static void add_overview(struct page *p)
{
	select_problems(p);
	add_axis(p);
	add_problems(p);
	add_groups(p);
	add_incidents(p);
	add_services(p);
}

void status_page_write(const struct status_view *v, struct buf *out)
{
	struct buf verdict = BUF_INIT(LIMIT_LOG_LINE_BYTES);
	struct page p = { .view = v, .out = out };

	status_view_add_verdict(v, &verdict);
	add_head(&p, buf_span(&verdict));
	add_verdict(&p, buf_span(&verdict));
	if (is_subject_page(&p))
		add_subject(&p);
	else
		add_overview(&p);
	add_footer(&p);
	buf_release(&verdict);
}
