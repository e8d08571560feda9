/*
 * Selects, groups and counts the subjects (such as senders, jobs and probes) that the status page
 * shows for a request.
 *
 * The subjects are sorted once, by group and then by urgency, so each group is a slice of the same
 * array.
 */
#include "bin/hbmon/status/status_view.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/num.h"
#include "base/url.h"
#include "bin/hbmon/alert/alerter.h"
#include "bin/hbmon/notify/wording.h"

#include "base/banned.h"

enum {
	VERDICT_NAMES_MAX = 3
};

const struct status_range status_ranges[STATUS_RANGES] = {
	{ .name = "1h", .label = "1 hour", .ms = 3600000 },
	{ .name = "24h", .label = "24 hours", .ms = 86400000 },
	{ .name = "30d", .label = "30 days", .ms = TIMELINE_MS },
};

/* --- The query. */

/* Decode a percent-encoded name (RFC 3986, section 2.1). */
static bool parse_name(struct span text, char out[static HEARTBEAT_NAME_BYTES + 1])
{
	struct buf name = BUF_INIT(HEARTBEAT_NAME_BYTES);
	bool is_valid = url_decode(text, &name) && buf_error(&name) == 0 &&
			(name.size == 0 || heartbeat_name_is_valid(buf_span(&name)));

	(void)snprintf(out, HEARTBEAT_NAME_BYTES + 1, "%s", name.size == 0 ? "" : name.data);
	buf_release(&name);
	return is_valid;
}

static const struct status_range *find_range(struct span name)
{
	for (size_t i = 0; i < STATUS_RANGES; i++)
		if (span_equal(name, span_str(status_ranges[i].name)))
			return &status_ranges[i];
	return NULL;
}

bool status_query_parse(struct span text, struct status_query *out)
{
	struct status_query query = { .range = find_range(SPAN_LITERAL("24h")) };
	struct span value, key;

	while (span_cut(&text, '&', &value)) {
		/* This cuts the key off the parameter, and leaves its value. */
		if (!span_cut(&value, '=', &key))
			continue;
		if (span_equal(key, SPAN_LITERAL("range")))
			query.range = find_range(value);
		if (span_equal(key, SPAN_LITERAL("group"))) {
			query.has_group = true;
			if (!parse_name(value, query.group))
				return false;
		}
		/* A key that is the name of a type, as in job=NAME, selects one subject. */
		for (int type = 0; type < SUBJECT_TYPES; type++) {
			if (!span_equal(key, span_str(subject_type_names[type])))
				continue;
			query.type = (enum subject_type)type;
			if (value.len == 0 || !parse_name(value, query.subject))
				return false;
		}
	}
	if (query.range != NULL) /* it is NULL if the range is unknown */
		*out = query;
	return query.range != NULL;
}

static bool is_selected(const struct status_view *v, const char *group)
{
	return !v->query.has_group || strcmp(v->query.group, group == NULL ? "" : group) == 0;
}

static bool is_in_view(const struct status_view *v, enum subject_type type, const char *name)
{
	return v->query.subject[0] == '\0' ||
	       (type == v->query.type && strcmp(name, v->query.subject) == 0);
}

/* --- Subjects. */

static bool is_service(const struct status_entry *e)
{
	return e->type == SUBJECT_MONITOR || e->type == SUBJECT_QUORUM ||
	       e->type == SUBJECT_RECEIVER;
}

static const char *group_of(const struct status_entry *e)
{
	return e->labels.group == NULL ? "" : e->labels.group;
}

/*
 * Return whether an entry counts for the verdict. A service without events does not, as in hbmon
 * status. For one group, the only service that counts is the quorum, on which its states depend.
 */
static bool is_counted(const struct status_view *v, const struct status_entry *e)
{
	if (!is_service(e))
		return true;
	return e->subject != NULL &&
	       (!v->query.has_group || (e->type == SUBJECT_QUORUM && e->state == PEER_DOWN));
}

static void add_entry(void *arg, const struct status_entry *entry)
{
	struct status_view *v = arg;

	if (!is_in_view(v, entry->type, entry->name))
		return;
	if (!is_service(entry) && !is_selected(v, entry->labels.group))
		return;
	v->entries = mem_room(v->entries, v->entry_count, &v->entry_cap, sizeof(v->entries[0]));
	v->entries[v->entry_count++] = *entry;
}

static int compare_entries(const void *a, const void *b)
{
	const struct status_entry *left = a, *right = b;
	int order = (int)is_service(left) - (int)is_service(right);

	if (order == 0)
		order = is_service(left) ? (int)left->type - (int)right->type
					 : strcmp(group_of(left), group_of(right));
	if (order == 0)
		order = (int)left->urgency - (int)right->urgency;
	if (order == 0) /* senders last, so that they cannot crowd out the jobs and probes */
		order = (int)right->type - (int)left->type;
	return order != 0 ? order : status_compare_names(left->name, right->name);
}

/* Order groups with problems by urgency, and the others by name, with the unnamed group last. */
static int compare_groups(const void *a, const void *b)
{
	const struct status_group *left = a, *right = b;
	/* All urgencies from URGENCY_MAINTENANCE on count as equal. */
	int order = (int)num_min(left->totals.worst->urgency, URGENCY_MAINTENANCE) -
		    (int)num_min(right->totals.worst->urgency, URGENCY_MAINTENANCE);

	if (order == 0)
		order = (left->name[0] == '\0') - (right->name[0] == '\0');
	return order != 0 ? order : status_compare_names(left->name, right->name);
}

static void add_to_totals(struct status_totals *t, const struct status_entry *e)
{
	enum nagios level = health_level(e->health, (enum severity)e->labels.severity);

	t->count++;
	t->counts[e->health]++;
	t->stopped_count += status_view_is_stopped(e) ? 1 : 0;
	t->warning_count += e->urgency == URGENCY_WARNING ? 1 : 0;
	t->level = health_worse_level(t->level, level);
	if (e->urgency == URGENCY_PENDING)
		t->pending_count++;
	else
		t->problem_level = health_worse_level(t->problem_level, level);
	if (t->worst == NULL || e->urgency < t->worst->urgency)
		t->worst = e;
}

static void add_to_group(struct status_view *v, const struct status_entry *e, size_t *cap)
{
	if (v->group_count == 0 || strcmp(v->groups[v->group_count - 1].name, group_of(e)) != 0) {
		v->groups = mem_room(v->groups, v->group_count, cap, sizeof(v->groups[0]));
		v->groups[v->group_count++] =
			(struct status_group){ .name = group_of(e), .entries = e };
	}
	add_to_totals(&v->groups[v->group_count - 1].totals, e);
}

void status_view_fill(struct status_view *view)
{
	size_t group_cap = 0;

	/* Without a shared state, this is the only monitor. */
	view->monitors = (struct shared_view){ .count = 1, .quorum = 1, .live = 1 };
	if (view->source.shared != NULL)
		view->monitors = shared_state_view(view->source.shared);
	status_source_each(&view->source, add_entry, view);
	/* Add the monitors and receivers that have never failed. */
	status_source_each_unfailed(&view->source, add_entry, view);
	/* Sort by group, with the services (monitors, the quorum and receivers) last. */
	if (view->entry_count > 0)
		qsort(view->entries, view->entry_count, sizeof(view->entries[0]), compare_entries);
	for (size_t i = 0; i < view->entry_count; i++) {
		const struct status_entry *entry = &view->entries[i];

		if (is_counted(view, entry))
			add_to_totals(&view->totals, entry);
		if (is_service(entry) && view->service_count++ == 0)
			view->services = entry; /* the first service; the others follow it */
		if (!is_service(entry))
			add_to_group(view, entry, &group_cap);
	}
	if (view->group_count > 0)
		qsort(view->groups, view->group_count, sizeof(view->groups[0]), compare_groups);
}

void status_view_release(struct status_view *v)
{
	mem_free(v->groups);
	mem_free(v->entries);
}

struct timeline_summary status_view_history(const struct status_view *v,
					    const struct status_entry *entries, size_t count)
{
	/* The period includes the current millisecond. */
	const struct timeline_period period = { .from_ms = v->now_ms + 1 - v->query.range->ms,
						.to_ms = v->now_ms + 1 };
	struct timeline_summary sum = timeline_summary_empty();

	for (size_t i = 0; i < count; i++) {
		struct timeline_summary history =
			timeline_summarize(v->timeline, entries[i].name, entries[i].type, period);
		struct probe_bucket buckets[PROBE_HISTORY_BUCKETS];
		struct probe_details probe;
		int64_t lost_ms = 0;

		/*
		 * A probe's checks show downtime that its announced states do not, such as a
		 * failure that was too short to change the state. Correct its availability by that
		 * time.
		 */
		if (entries[i].type == SUBJECT_PROBE &&
		    probe_table_details(v->source.probes, span_str(entries[i].name), &probe)) {
			probe_history_read(probe.history, v->query.range->ms, v->now_ms, buckets);
			for (size_t k = 0; k < PROBE_HISTORY_BUCKETS; k++)
				lost_ms += buckets[k].lost_ms;
		}
		availability_correct(&history.up_ms, &history.down_ms, lost_ms);
		timeline_summary_add(&sum, &history);
	}
	return sum;
}

size_t status_view_most_urgent(const struct status_view *v, enum urgency least,
			       const struct status_entry **entries_out, size_t count_max)
{
	size_t count = 0;

	for (enum urgency urgency = URGENCY_CRITICAL; urgency <= least; urgency++)
		for (size_t i = 0; i < v->entry_count && count < count_max; i++) {
			/* The services are the last entries, so begin there, and wrap around. */
			size_t index = (v->entry_count - v->service_count + i) % v->entry_count;

			if (v->entries[index].urgency == urgency)
				entries_out[count++] = &v->entries[index];
		}
	return count;
}

struct span status_view_output(const struct status_view *v, enum subject_type type,
			       struct span output)
{
	return v->hides_job_output && type == SUBJECT_JOB ? span_of(NULL, 0) : output;
}

/* --- Incidents and the verdict. */

/* The parts of the list of incidents, in order. */
enum incident_part {
	PART_CRITICAL,
	PART_WARNING,
	PART_ENDED
};

static enum incident_part part_of(const struct incident *i)
{
	if (i->ended_ms != 0)
		return PART_ENDED;
	return i->severity == SEVERITY_CRITICAL ? PART_CRITICAL : PART_WARNING;
}

struct incident_filter {
	const struct status_view *view;
	enum incident_part part;
	incident_fn *each;
	void *arg;
};

static void filter_incident(void *arg, const struct incident *i)
{
	const struct incident_filter *f = arg;
	const struct status_view *v = f->view;
	struct incident shown = *i;
	bool is_recent =
		v->query.subject[0] != '\0' || i->ended_ms + v->query.range->ms > v->now_ms;

	if (!is_selected(v, i->group) || !is_in_view(v, i->type, i->name))
		return;
	if (part_of(i) != f->part || (f->part == PART_ENDED && !is_recent))
		return;
	shown.output = status_view_output(v, i->type, i->output);
	f->each(f->arg, &shown);
}

void status_view_each_incident(const struct status_view *v, incident_fn *each, void *arg)
{
	struct incident_filter f = { .view = v, .each = each, .arg = arg };

	if (v->source.alerter == NULL)
		return;
	for (f.part = PART_CRITICAL; f.part <= PART_ENDED; f.part++)
		alerter_each_incident(v->source.alerter, filter_incident, &f);
}

static void add_clause(const struct incident *i, struct buf *out)
{
	size_t start = out->size;

	wording_add_clause(out, i, i->ended_ms != 0);
	if (out->size > start)
		out->data[start] = (char)toupper((unsigned char)out->data[start]);
}

/*
 * An incident stays open while its subject is flapping, so the incident's length is then no measure
 * of the outage.
 */
void status_view_add_clause(const struct status_view *v, const struct incident *i, struct buf *out)
{
	uint64_t end_ms = i->ended_ms != 0 ? i->ended_ms : v->now_ms, up_ms = 0;
	struct incident shown = *i;

	/* A warning that has outlasted an outage does not include the time of that outage. */
	if (i->ended_ms > i->started_ms + i->outages_ms && i->outages_ms > 0 && !i->is_retired) {
		shown.ended_ms -= i->outages_ms;
		add_clause(&shown, out);
		buf_add_str(out, " in total");
		return;
	}
	if (strcmp(i->state, "down") == 0 && !i->is_retired)
		up_ms = timeline_flapping_up_ms(v->timeline, i->name, i->type, i->started_ms,
						end_ms);
	if (up_ms < STATUS_FLAPPING_UP_MS_MIN || i->type == SUBJECT_QUORUM) {
		add_clause(i, out);
		return;
	}
	if (i->ended_ms != 0) {
		shown.ended_ms = end_ms - up_ms;
		add_clause(&shown, out);
		buf_add_str(out, " in total, while flapping");
		return;
	}
	shown.state = "flapping";
	add_clause(&shown, out);
	buf_add_str(out, ", and was down for ");
	wording_add_duration(out, i->started_ms, end_ms - up_ms);
	buf_add_str(out, " in total");
}

static const char *words_of(const struct status_entry *entry)
{
	const enum health health = entry->health;

	if (status_view_is_stopped(entry))
		return "stopped, and expected to return";
	if (health == HEALTH_ACKNOWLEDGED)
		return "down";
	if (health == HEALTH_UNKNOWN)
		return "in an unknown state";
	if (health == HEALTH_MAINTENANCE)
		return "in maintenance";
	if (health == HEALTH_LEFT)
		return "stopped";
	return health_names[health];
}

/* Append the verdict about one subject. entry is NULL if the query names none that is monitored. */
static void add_subject_verdict(const struct status_view *v, const struct status_entry *entry,
				struct buf *out)
{
	/* Describe the subject as an incident, so that the wording of alerts can be used. */
	struct incident incident = { .type = v->query.type,
				     .name = v->query.subject,
				     .state = "not monitored" };

	if (entry != NULL) {
		incident = (struct incident){ .type = entry->type,
					      .name = entry->name,
					      .title = entry->labels.title,
					      .state = words_of(entry) };
		if (entry->health == HEALTH_DEGRADED && entry->is_flapping)
			incident.state = "flapping";
		if (entry->urgency == URGENCY_PENDING)
			incident.state = "waiting for its first result";
	}
	/* A clause about a quorum always says that it is lost, so use that only if it is. */
	if (incident.type == SUBJECT_QUORUM && (entry == NULL || entry->state != PEER_DOWN))
		incident.type = SUBJECT_MONITOR;
	add_clause(&incident, out);
}

static bool is_lost_quorum(const struct status_entry *e)
{
	return e->type == SUBJECT_QUORUM && e->state == PEER_DOWN && status_is_problem(e->urgency);
}

/* The subjects that share the most urgent problem, apart from a lost quorum. */
struct headline {
	const struct status_entry *named[VERDICT_NAMES_MAX];
	size_t count;
	const struct status_entry *lost_quorum; /* or NULL */
};

static struct headline find_headline(const struct status_view *v)
{
	struct headline h = { .count = 0 };

	for (size_t i = 0; i < v->entry_count; i++) {
		/* The services are the last entries, so begin there, and wrap around. */
		const struct status_entry *e =
			&v->entries[(v->entry_count - v->service_count + i) % v->entry_count];

		if (!is_counted(v, e) || !status_is_problem(e->urgency))
			continue;
		if (is_lost_quorum(e)) {
			h.lost_quorum = e;
			continue;
		}
		if (h.count > 0 && e->urgency < h.named[0]->urgency)
			h.count = 0;
		if (h.count > 0 &&
		    (e->urgency > h.named[0]->urgency ||
		     status_view_is_stopped(e) != status_view_is_stopped(h.named[0])))
			continue;
		if (h.count < VERDICT_NAMES_MAX)
			h.named[h.count] = e;
		h.count++;
	}
	return h;
}

/* Append the verdict about the subjects of a headline, of which there is at least one. */
static void add_problem_verdict(const struct status_view *v, const struct headline *h,
				struct buf *out)
{
	const struct status_entry *worst = h->named[0];
	const size_t named_count = num_min(h->count, VERDICT_NAMES_MAX);

	if (h->count == 1)
		add_subject_verdict(v, worst, out);
	else
		buf_addf(out, "%zu subjects are %s", h->count, words_of(worst));
	for (size_t i = 0; h->count > 1 && i < named_count; i++)
		buf_addf(out, "%s%s", i == 0 ? ": " : ", ", status_entry_title(h->named[i]));
	if (named_count < h->count)
		buf_addf(out, " and %zu more", h->count - named_count);
	if (worst->health == HEALTH_ACKNOWLEDGED)
		buf_add_str(out, " (acknowledged)");
}

static void add_good_verdict(const struct status_view *v, struct buf *out)
{
	const struct status_totals *t = &v->totals;
	const char *scope = v->query.has_group ? " in this group" : "";

	if (t->count == 0)
		buf_addf(out, "Nothing%s is monitored yet", scope);
	else if (t->counts[HEALTH_UP] == t->count)
		buf_addf(out, "Everything%s is up", scope);
	else if (t->pending_count == t->count)
		buf_addf(out, "No job%s has run yet", scope);
	else
		buf_addf(out, "No problems%s", scope);
}

void status_view_add_verdict(const struct status_view *view, struct buf *out)
{
	struct headline h;

	if (view->query.subject[0] != '\0') {
		add_subject_verdict(view, view->entries, out);
		if (view->entries != NULL && view->entries->health == HEALTH_ACKNOWLEDGED)
			buf_add_str(out, " (acknowledged)");
		return;
	}
	h = find_headline(view);
	/* A lost quorum comes first, because it puts everything else in doubt. */
	if (h.lost_quorum != NULL) {
		add_subject_verdict(view, h.lost_quorum, out);
		buf_add_str(out, h.count > 0 ? ". " : "");
	}
	if (h.count > 0)
		add_problem_verdict(view, &h, out);
	else if (h.lost_quorum == NULL)
		add_good_verdict(view, out);
}
