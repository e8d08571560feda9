/*
 * Collects the data that the status page shows for one HTTP request, called a view. status_page.h
 * renders a view as HTML, and status_json.h as JSON.
 *
 * A view points into the monitor's own data, so it must be released before control returns to the
 * event loop.
 */
#ifndef HBMON_STATUS_STATUS_VIEW_H
#define HBMON_STATUS_STATUS_VIEW_H

#include "bin/hbmon/cluster/shared_state.h"
#include "bin/hbmon/event/incident.h"
#include "bin/hbmon/status/status_source.h"
#include "bin/hbmon/status/timeline.h"

enum {
	STATUS_RANGES = 3,
	STATUS_FLAPPING_UP_MS_MIN = 500 /* less can be the time that it took to end an incident */
};

struct status_range {
	const char *name; /* in URLs, such as "24h" */
	const char *label; /* such as "24 hours" */
	uint64_t ms;
};

extern const struct status_range status_ranges[STATUS_RANGES];

/* The parameters of a request. */
struct status_query {
	const struct status_range *range;
	bool has_group;
	char group[HEARTBEAT_NAME_BYTES + 1]; /* "" selects the subjects without a group */
	char subject[HEARTBEAT_NAME_BYTES + 1]; /* if not "", the view has only this subject */
	enum subject_type type; /* of that subject */
};

struct status_totals {
	size_t count, counts[HEALTH_COUNT];
	size_t pending_count; /* of the jobs that have not run yet */
	size_t stopped_count; /* of the senders that have left, and are expected to return */
	size_t warning_count; /* of the subjects that are down with the severity warning */
	enum nagios level;
	enum nagios problem_level; /* the level without those jobs */
	const struct status_entry *worst; /* the most urgent subject, or NULL if count is 0 */
};

struct status_group {
	const char *name; /* "" for the subjects without a group */
	const struct status_entry *entries; /* totals.count subjects, most urgent first */
	struct status_totals totals;
};

struct status_view {
	/* The caller sets these. */
	const char *name; /* of the monitor */
	struct status_source source;
	const struct timeline *timeline;
	struct status_query query;
	uint64_t now_ms; /* Unix time */
	bool hides_job_output; /* the client may not read it */
	/* status_view_fill sets these. */
	struct status_totals totals; /* of all subjects, or of the selected group and the quorum */
	struct status_group *groups; /* the selected groups, most urgent first */
	size_t group_count;
	const struct status_entry *services; /* monitors, the quorum and receivers */
	size_t service_count;
	struct shared_view monitors;
	struct status_entry *entries; /* the services are last */
	size_t entry_count;
	size_t entry_cap; /* private */
};

/* Parse the query string of a URL. Unknown parameters are ignored. Return false if invalid. */
bool status_query_parse(struct span text, struct status_query *out);

/* Return the level of a set of subjects. That of an empty set is unknown. */
static inline enum nagios status_totals_level(const struct status_totals *t)
{
	return t->count == 0 ? NAGIOS_UNKNOWN : t->level;
}

/* Return whether a subject is a sender that was stopped on purpose, and is expected to return. */
static inline bool status_view_is_stopped(const struct status_entry *e)
{
	return e->health == HEALTH_UNKNOWN && e->state == PEER_LEFT;
}

/* Collect, group and sort the subjects. */
void status_view_fill(struct status_view *v);

/* Free what status_view_fill has allocated. */
void status_view_release(struct status_view *v);

/* Return the combined history of count subjects during the selected range. */
struct timeline_summary status_view_history(const struct status_view *v,
					    const struct status_entry *entries, size_t count);

/* Return the output of a subject of this type, or nothing if the client may not read it. */
struct span status_view_output(const struct status_view *v, enum subject_type type,
			       struct span output);

/*
 * Call each for the selected incidents: open critical ones, other open ones, and then the newest. A
 * subject has all its own.
 */
void status_view_each_incident(const struct status_view *v, incident_fn *each, void *arg);

/* Append the clause of an alert about i, with a capital letter. It is not escaped. */
void status_view_add_clause(const struct status_view *v, const struct incident *i, struct buf *out);

/*
 * Store up to count_max subjects whose urgency is at least `least`, most urgent first, and return
 * their number. Among equals, the services come first, because their failure puts the rest in
 * doubt.
 */
size_t status_view_most_urgent(const struct status_view *v, enum urgency least,
			       const struct status_entry **entries_out, size_t count_max);

/* Append a sentence that states the overall health. It is not escaped. */
void status_view_add_verdict(const struct status_view *v, struct buf *out);

#endif
