/*
 * Renders a monitor's status page as HTML: the overview, and a page for each subject, such as a
 * sender, job or probe.
 *
 * The pages must work without JavaScript, so everything that a reader can select is a link with a
 * query string. Links are relative, so that they work behind a proxy under any path.
 *
 * An element that can move and contains a link or output has an ID, by which the script finds it.
 */
#include "bin/hbmon/status/status_page.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/limit.h"
#include "base/num.h"
#include "base/url.h"
#include "codec/xml.h"
#include "bin/hbmon/notify/wording.h"
#include "bin/hbmon/status/status_charts.h"
#include "bin/hbmon/status/status_html.h"
#include "bin/hbmon/status/status_reason.h"
#include "bin/hbmon/status/status_script.h"
#include "bin/hbmon/status/status_style.h"

#include "base/banned.h"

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

/* Return whether a subject is in the list of problems at the top of the overview. */
static bool is_in_problem_list(const struct page *p, const struct status_entry *entry)
{
	for (size_t i = 0; i < p->problem_count; i++)
		if (p->problems[i] == entry)
			return true;
	return false;
}

static const char *label_of(enum health health)
{
	if (health == HEALTH_LEFT)
		return "stopped";
	return health == HEALTH_UNKNOWN ? "no data" : health_names[health];
}

/* Return the word for the health of a subject. */
static const char *entry_label(const struct status_entry *entry)
{
	/* Flapping makes a subject degraded while it is up, and is then the better label. */
	if (entry->health == HEALTH_DEGRADED && entry->is_flapping)
		return "flapping";
	/* The quorum has the name of its monitor, which is not down. */
	if (entry->type == SUBJECT_QUORUM && entry->health == HEALTH_DOWN)
		return "without a quorum";
	return label_of(status_view_is_stopped(entry) ? HEALTH_LEFT : entry->health);
}

/* Return the further CSS class, with a leading space, that sets the two kinds of failure apart. */
static const char *severity_class(enum urgency urgency)
{
	if (urgency == URGENCY_CRITICAL)
		return " critical";
	return urgency == URGENCY_WARNING ? " warning" : "";
}

/* One term of a summary, such as "3 up". */
struct tally {
	size_t count;
	enum health health;
	const char *label, *severity_class;
};

static constexpr size_t TALLIES = HEALTH_COUNT + 1;

/* Divide totals into terms, which set warnings and stopped senders apart. Some counts may be 0. */
static void divide_totals(const struct status_totals *t, struct tally out[static TALLIES])
{
	static_assert(HEALTH_DOWN == 0, "the warnings follow the first term");

	out[0] = (struct tally){ t->counts[HEALTH_DOWN] - t->warning_count, HEALTH_DOWN, "down",
				 "" };
	out[1] = (struct tally){ t->warning_count, HEALTH_DOWN, "down (warning)", " warning" };
	for (int i = HEALTH_DOWN + 1; i < HEALTH_COUNT; i++)
		out[1 + i] = (struct tally){ t->counts[i], (enum health)i, label_of((enum health)i),
					     "" };
	out[1 + HEALTH_UNKNOWN].count -= t->stopped_count;
	out[1 + HEALTH_LEFT].count += t->stopped_count;
}

/* --- Links. */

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
	status_html_add_text(p->out, label);
	buf_add_str(p->out, "</a><small>");
}

/* Append the reason for a subject's present health, if it has one. */
static void add_reason(struct buf *out, const struct status_entry *entry,
		       const struct status_details *details)
{
	struct buf text = BUF_INIT(LIMIT_BLOCK_BYTES);

	status_reason_add(entry, details, &text);
	status_html_add_optional(out, DOT, text.data);
	buf_release(&text);
}

/* Append the line that gives a subject's health, how long that has lasted, and the reason. */
static void add_state(const struct page *p, const struct status_entry *entry,
		      const struct status_details *details)
{
	const struct event event = status_entry_event(entry);
	bool is_degraded = entry->health == HEALTH_DEGRADED;
	bool is_labeled_flapping = is_degraded && entry->is_flapping;
	struct buf *out = p->out;

	/* entry->subject is NULL if the subject has had no event yet. */
	if (entry->type == SUBJECT_RECEIVER && entry->subject == NULL) {
		buf_add_str(out, "no failed deliveries"); /* it may never have been used */
		return;
	}
	buf_addf(out, "<span class=health>%s</span>", entry_label(entry));
	/* UINT64_MAX is maintenance without an end. */
	if (entry->health == HEALTH_MAINTENANCE && event.maintenance_until_ms != UINT64_MAX) {
		buf_add_str(out, " until ");
		status_html_add_date(out, event.maintenance_until_ms);
	}
	/* Without an event, or before a job's first result, there is nothing more to say. */
	if (entry->subject == NULL || event.reason.kind == CAUSE_PENDING)
		return;
	/* These labels do not show whether the subject is up or down, so add its state. */
	if (entry->health == HEALTH_MAINTENANCE || entry->health == HEALTH_ACKNOWLEDGED ||
	    (entry->health == HEALTH_UNKNOWN && !status_view_is_stopped(entry)) ||
	    is_labeled_flapping)
		buf_addf(out, DOT "%s", peer_state_names[event.state]);
	/* The start of a degradation is not recorded. */
	if (!is_degraded || is_labeled_flapping) {
		buf_add_str(out, " for ");
		wording_add_duration(out, event.since_ms, p->view->now_ms);
	}
	if (status_view_is_stopped(entry))
		buf_add_str(out, DOT "expected to return");
	add_reason(out, entry, details);
	if (entry->is_flapping && !is_labeled_flapping)
		buf_add_str(out, DOT "flapping");
}

static void add_time_fact(const struct page *p, const char *label, uint64_t time_ms)
{
	if (time_ms == 0)
		return;
	buf_addf(p->out, "<li>%s <b>", label);
	status_html_add_time(p->out, time_ms, p->view->now_ms);
	buf_add_str(p->out, "</b></li>");
}

/* Append list items with the times of a job's runs and its schedule. A time of 0 is omitted. */
static void add_job_facts(const struct page *p, const struct status_entry *entry,
			  const struct job_details *job)
{
	/* The last run that has ended is not the last run, if a later one is hung or was killed. */
	bool shows_last_run = job->last_end_ms != 0 && !status_reason_is_unfinished_run(entry);

	if (job->running > 0)
		add_time_fact(p, "running, started", job->last_start_ms);
	if (shows_last_run) {
		buf_add_str(p->out, "<li>last run <b>");
		status_html_add_time(p->out, job->last_end_ms, p->view->now_ms);
		if (job->last_status >= 0) /* negative if it is unknown */
			buf_addf(p->out, ", exit status %d", job->last_status);
		buf_add_str(p->out, "</b></li>");
	}
	/* Show the last success only if that was not the last run. */
	if (!shows_last_run || job->last_success_ms != job->last_end_ms)
		add_time_fact(p, "last success", job->last_success_ms);
	add_time_fact(p, job->next_due_ms > p->view->now_ms ? "next due" : "was due",
		      job->next_due_ms);
	if (event_has_value(job->schedule)) {
		status_html_add_optional(p->out, "<li>schedule <b>", job->schedule);
		buf_add_str(p->out, "</b></li>");
	}
}

static void add_probe_facts(const struct page *p, const struct probe_details *d)
{
	buf_add_str(p->out, "<li>");
	status_html_add_optional(p->out, "", d->target);
	buf_add_str(p->out, "</li>");
	/* Show one decimal below 10 ms. */
	if (d->checked_ms != 0)
		buf_addf(p->out, "<li>latency <b>%.*f ms</b></li>", d->latency_us < 10000 ? 1 : 0,
			 (double)d->latency_us / 1000);
	add_time_fact(p,
		      d->certificate_expires_ms > p->view->now_ms ? "certificate expires"
								  : "certificate expired",
		      d->certificate_expires_ms);
}

/* Return whether a subject is the only problem, or the only critical one. */
static bool is_main_problem(const struct page *p, const struct status_entry *entry)
{
	if (p->problem_count <= 1)
		return status_is_problem(entry->urgency);
	return entry->urgency == URGENCY_CRITICAL && entry == p->problems[0] &&
	       p->problems[1]->urgency != URGENCY_CRITICAL;
}

/* Append the output that belongs to a subject's present state. */
static void add_entry_output(const struct page *p, const struct status_entry *entry,
			     const struct status_details *details)
{
	struct span output = status_reason_output(entry, details);
	struct buf id = BUF_INIT(LIMIT_LOG_LINE_BYTES);

	/* A job's page lists the output of each run, and repeats only that of a failure here. */
	if (is_subject_page(p) && details->is_job && !status_reason_is_unfinished_run(entry) &&
	    details->job.last_status <= 0)
		return;
	wording_add_parameter(&id, entry->type, entry->name);
	status_html_add_output(p->out, id.data, status_view_output(p->view, entry->type, output),
			       is_subject_page(p) || is_main_problem(p, entry));
	buf_release(&id);
}

/* Append the row of one subject: its name, state, history bar, job or probe facts, and output. */
static void add_entry(const struct page *p, const struct status_entry *entry)
{
	const struct status_details details = status_source_details(&p->view->source, entry);
	/* The services (monitors, the quorum and receivers) are at the end of the entries. */
	bool is_service = p->view->service_count > 0 && entry >= p->view->services;

	buf_addf(p->out, "<li class='row %s%s' id='", health_names[entry->health],
		 severity_class(entry->urgency));
	wording_add_parameter(p->out, entry->type, entry->name);
	buf_add_str(p->out, "'>");
	add_name(p, entry->health, &(struct incident){ .type = entry->type, .name = entry->name },
		 status_entry_title(entry));
	buf_add_str(
		p->out,
		subject_type_names[entry->type == SUBJECT_QUORUM ? SUBJECT_MONITOR : entry->type]);
	/* The link shows the title, so add the name. */
	if (entry->labels.title != NULL)
		status_html_add_optional(p->out, " ", entry->name);
	/* The list of problems has no group headings, so add the group. */
	if (is_in_problem_list(p, entry))
		status_html_add_optional(p->out, DOT, entry->labels.group);
	status_html_add_optional(p->out, DOT, entry->labels.zone);
	if (entry->urgency == URGENCY_WARNING)
		buf_add_str(p->out, DOT "warning");
	if (entry->urgency == URGENCY_CRITICAL)
		buf_add_str(p->out, " <mark>critical</mark>");
	buf_add_str(p->out, "</small><p class=meta>");
	add_state(p, entry, &details);
	buf_add_str(p->out, "</p></div>");
	/* The overview shows no history for the services. */
	if (!is_service || is_subject_page(p))
		add_history(p, entry, 1);
	if (details.is_job || details.is_probe) {
		buf_add_str(p->out, "<ul class='more meta facts'>");
		if (details.is_job)
			add_job_facts(p, entry, &details.job);
		else
			add_probe_facts(p, &details.probe);
		buf_add_str(p->out, "</ul>");
	}
	add_entry_output(p, entry, &details);
	buf_add_str(p->out, "</li>\n");
}

/* --- Groups. */

/* Append a group's heading: its name, its number of subjects with each health, and its history. */
static void add_group_head(const struct page *p, const struct status_group *g)
{
	const char *separator = "";
	struct tally terms[TALLIES];

	divide_totals(&g->totals, terms);
	buf_addf(p->out, "<div class='row %s%s'>", health_names[g->totals.worst->health],
		 severity_class(g->totals.worst->urgency));
	status_style_add_icon(p->out, g->totals.worst->health);
	buf_add_str(p->out, "<div><h3><a href='");
	add_query(p->out, query_of(p, g->name));
	buf_add_str(p->out, "'>");
	status_html_add_text(p->out, g->name[0] != '\0' ? g->name : "No group");
	buf_add_str(p->out, "</a></h3><small>");
	for (size_t i = 0; i < TALLIES; i++)
		if (terms[i].count > 0) {
			buf_addf(p->out, "%s%zu %s", separator, terms[i].count, terms[i].label);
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

	/* An overview of many subjects shows only those that are more urgent than URGENCY_UP. */
	if (!p->view->query.has_group && p->view->totals.count > STATUS_PAGE_OVERVIEW_MAX) {
		count = 0;
		while (count < g->totals.count && count < STATUS_PAGE_GROUP_ROWS_MAX &&
		       g->entries[count].urgency < URGENCY_UP)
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

	buf_add_str(p->out, "<section class='card group' id='group=");
	url_encode(span_str(g->name), "-._", p->out);
	buf_add_str(p->out, "'>");
	add_group_head(p, g);
	buf_add_str(p->out, "<ul>\n");
	for (size_t i = 0; i < shown; i++)
		if (!is_in_problem_list(p, &g->entries[i]))
			add_entry(p, &g->entries[i]);
	buf_add_str(p->out, "</ul>");
	p->row_count += shown;
	for (size_t i = shown; i < g->totals.count; i++)
		omitted_problems += status_is_problem(g->entries[i].urgency) ? 1 : 0;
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

/* Return whether an incident can span several failures, and has the cause of the last one. */
static bool has_last_cause(const struct page *p, const struct incident *i)
{
	uint64_t end_ms = i->ended_ms != 0 ? i->ended_ms : p->view->now_ms;

	if (strcmp(i->state, "down") != 0)
		return false;
	if (i->type == SUBJECT_SENDER)
		return timeline_flapping_up_ms(p->view->timeline, i->name, i->type, i->started_ms,
					       end_ms) >= STATUS_FLAPPING_UP_MS_MIN;
	return i->type == SUBJECT_JOB;
}

/* Return the words that say which failure of an incident its cause describes. */
static const char *cause_label(const struct page *p, const struct incident *i)
{
	if (i->type == SUBJECT_PROBE && strcmp(i->state, "degraded") != 0)
		return "at first: "; /* the outage keeps the cause with which it began */
	return has_last_cause(p, i) ? "last failure: " : "";
}

static const char *end_label(const struct incident *i)
{
	if (i->is_superseded)
		return "went down";
	return i->is_retired ? "closed" : "resolved";
}

/* Append when an incident ended, or how long it has been open, and when it began. */
static void add_incident_times(const struct page *p, const struct incident *incident)
{
	buf_add_str(p->out, "<div class='when meta'>");
	if (incident->ended_ms == 0) {
		buf_add_str(p->out, "<p class=health>open for ");
		wording_add_duration(p->out, incident->started_ms, p->view->now_ms);
	} else {
		buf_addf(p->out, "<p>%s ", end_label(incident));
		status_html_add_date(p->out, incident->ended_ms);
	}
	buf_add_str(p->out, "</p><p title='incident ");
	status_html_add_text(p->out, incident->id);
	buf_add_str(p->out, has_last_cause(p, incident) ? "'>first failure " : "'>began ");
	status_html_add_date(p->out, incident->started_ms);
	buf_add_str(p->out, "</p></div>");
}

/* Count an incident, and append its row unless STATUS_PAGE_INCIDENTS_MAX have been shown. */
static void add_incident(void *arg, const struct incident *incident)
{
	struct page *p = arg;
	bool is_open = incident->ended_ms == 0;
	enum health health = incident_health(p, incident);
	enum urgency urgency = status_urgency(health, incident->severity, (struct event_cause){});
	struct buf clause = BUF_INIT(LIMIT_LOG_LINE_BYTES);

	if (p->incident_count++ >= STATUS_PAGE_INCIDENTS_MAX)
		return;
	buf_addf(p->out, "<li class='row %s%s' id=incident-%s>", health_names[health],
		 is_open ? severity_class(urgency) : " ended", incident->id);
	status_view_add_clause(p->view, incident, &clause);
	add_name(p, health, incident, clause.data);
	buf_release(&clause);
	status_html_add_optional(p->out, "", incident->group);
	status_html_add_optional(p->out, event_has_value(incident->group) ? DOT : "",
				 incident->zone);
	buf_add_str(p->out, "</small><p class=meta>");
	/* The overview omits the cause of an open incident, which the subject's row shows. */
	if (is_open && !is_subject_page(p)) {
		buf_add_str(p->out, severity_names[incident->severity]);
	} else {
		buf_add_str(p->out, cause_label(p, incident));
		status_html_add_cause(p->out, incident);
	}
	if (health == HEALTH_MAINTENANCE)
		buf_add_str(p->out, DOT "in maintenance");
	buf_add_str(p->out,
		    incident->is_acknowledged ? DOT "acknowledged</p></div>" : "</p></div>");
	add_incident_times(p, incident);
	/* Only a subject's page has the output, unless that has been given as the cause. */
	if (is_subject_page(p) && !wording_has_reason(incident))
		status_html_add_output(p->out, incident->id, incident->output, /* is_open */ false);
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
		status_html_add_text(p->out, v->name);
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
		status_charts_add_graph(p->view, details.probe.history, p->out);
	add_incidents(p);
	if (details.job.run_count > 0)
		status_charts_add_runs(p->view, &details.job, p->out);
}

/* --- The page. */

/* Return the health whose icon represents the whole page. */
static enum health overall_health(const struct page *p)
{
	const struct status_totals *t = &p->view->totals;

	if (is_subject_page(p) && p->view->entry_count > 0)
		return p->view->entries->health;
	if (t->pending_count == t->count)
		return HEALTH_UNKNOWN; /* no subject has a result */
	if (status_view_is_stopped(t->worst))
		return HEALTH_LEFT;
	return t->problem_level == NAGIOS_OK ? HEALTH_UP : t->worst->health;
}

/*
 * Append the HTML head, and the page's header with the title, the date and a link for each range.
 */
static void add_head(const struct page *p, struct span verdict)
{
	const struct status_view *v = p->view;
	const char *title = v->source.title != NULL ? v->source.title : v->name;
	struct status_query query = v->query;

	/* Without the script, only the overview reloads, because reloading closes opened output. */
	buf_addf(p->out,
		 "<!doctype html><html lang=en><meta charset=utf-8><meta name=viewport "
		 "content='width=device-width,initial-scale=1'>%s<title>",
		 is_subject_page(p) ? ""
				    : "<noscript><meta http-equiv=refresh content=30></noscript>");
	xml_add_text(p->out, verdict);
	status_html_add_optional(p->out, " - ", title);
	buf_add_str(p->out, "</title>");
	status_style_add_favicon(p->out, overall_health(p));
	buf_add_str(p->out, "<style>");
	status_style_add_sheet(p->out);
	buf_add_str(p->out, "</style>\n<main><header><p><b>");
	status_html_add_text(p->out, title);
	buf_add_str(p->out, "</b><small>");
	status_html_add_date(p->out, v->now_ms);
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
	enum nagios level =
		totals->pending_count == totals->count ? NAGIOS_UNKNOWN : totals->problem_level;
	const char *css_class =
		is_subject_page(p) ? health_names[overall_health(p)] : nagios_name(level);
	struct tally terms[TALLIES];

	divide_totals(totals, terms);
	if (is_subject_page(p) && totals->warning_count > 0)
		css_class = nagios_name(NAGIOS_WARNING);
	buf_addf(p->out, "<section id=verdict class='card %s'>", css_class);
	status_style_add_icon(p->out, overall_health(p));
	buf_add_str(p->out, "<div><h1>");
	xml_add_text(p->out, verdict);
	buf_add_str(p->out, "</h1><ul>");
	for (const struct tally *t = terms; t < terms + TALLIES; t++) {
		if (t->count == 0 || is_subject_page(p))
			continue;
		buf_addf(p->out, "<li class='%s%s'>", health_names[t->health], t->severity_class);
		status_style_add_icon(p->out, t->health);
		buf_addf(p->out, "<span><b>%zu</b> %s</span></li>", t->count, t->label);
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
	if (p->view->hides_job_output)
		buf_add_str(p->out, "The output of jobs is hidden; see hbmon-status(1)" DOT);
	add_json_link(p, p->view->query);
	buf_add_str(p->out, DOT "<a href=metrics>Metrics</a></p></footer></main>");
	status_script_add(p->out);
	buf_add_str(p->out, "</html>\n");
}

/* Fill the list of problems at the top of the page with the most urgent subjects of all groups. */
static void select_problems(struct page *p)
{
	const struct status_view *v = p->view;

	if (!v->query.has_group) {
		p->problem_count =
			status_view_most_urgent(v, URGENCY_DEGRADED, p->problems, PROBLEMS_MAX);
		return;
	}
	/* The page of one group lists only a lost quorum here. */
	for (size_t i = 0; i < v->service_count && p->problem_count == 0; i++)
		if (v->services[i].type == SUBJECT_QUORUM &&
		    status_is_problem(v->services[i].urgency))
			p->problems[p->problem_count++] = &v->services[i];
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
