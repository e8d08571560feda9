/*
 * Lists the subjects that a monitor watches (such as senders, jobs and probes), for `hbmon status`,
 * the status page and the metrics. Unlike the subject table (event/subject_table.h), this list also
 * includes subjects that hbmon.conf declares but that have had no event yet.
 */
#ifndef HBMON_STATUS_STATUS_SOURCE_H
#define HBMON_STATUS_STATUS_SOURCE_H

#include "bin/hbmon/event/health.h"
#include "bin/hbmon/event/incident.h"
#include "bin/hbmon/job/job_tracker.h"
#include "bin/hbmon/probe/probe_table.h"
#include "bin/hbmon/status/status_order.h"

struct alerter;
struct cluster_health;
struct monitor;
struct shared_state;

/* The parts of a monitor. All but subjects may be NULL. */
struct status_source {
	const struct subject_table *subjects;
	const struct monitor *monitor;
	const struct job_tracker *jobs;
	const struct probe_table *probes;
	const struct shared_state *shared;
	const struct cluster_health *cluster;
	const struct alerter *alerter;
	const char *title; /* of the status page */
};

/* A subject. The pointers are valid until control returns to the loop. */
struct status_entry {
	const char *name;
	const struct subject *subject; /* NULL if it has had no event */
	struct subject_labels labels;
	enum subject_type type;
	enum peer_state state;
	enum health health;
	enum urgency urgency;
	bool is_flapping;
};

/* The details of a job or probe. The member that does not apply is zeroed. */
struct status_details {
	bool is_job, is_probe;
	struct job_details job;
	struct probe_details probe;
};

typedef void status_entry_fn(void *arg, const struct status_entry *entry);

/* Call each for every subject in the table, then for other declared senders, jobs and probes. */
void status_source_each(const struct status_source *s, status_entry_fn *each, void *arg);

/*
 * Call each for the monitors and receivers that status_source_each omits because they have never
 * failed.
 */
void status_source_each_unfailed(const struct status_source *s, status_entry_fn *each, void *arg);

/* Return a subject's details, whose strings are valid until the next call. */
struct status_details status_source_details(const struct status_source *s,
					    const struct status_entry *entry);

/* Return a subject's title, or its name if it has none. The string is borrowed. */
const char *status_entry_title(const struct status_entry *entry);

/* Return a subject's last event. If there is none, most fields are zero. */
struct event status_entry_event(const struct status_entry *entry);

#endif
