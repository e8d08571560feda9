/*
 * Turns the evaluated state of one periodic job (core/detect/job.h) into the changes that a monitor
 * shows, and passes them to the subject table, which posts them as events.
 *
 * The evaluation knows only the reports that have arrived. A failure is therefore delayed, or shown
 * as suspect, while a report may be on its way, while this monitor has no quorum, or while its
 * canary (a known-good target) fails. The publisher has no timer, and never changes a job's record.
 *
 *	job_publisher_update(p, &view, &monitor, now_ms);          // after every change
 *	due_ms = job_publisher_due_ms(p, &monitor, loop_now_ms(loop));     // and again then
 */
#ifndef HBMON_JOB_JOB_PUBLISHER_H
#define HBMON_JOB_JOB_PUBLISHER_H

#include "core/detect/job_record.h"
#include "bin/hbmon/cluster/shared_state.h"
#include "bin/hbmon/event/subject_table.h"
#include "bin/hbmon/job/job_outputs.h"
#include "bin/hbmon/probe/probe.h"

enum {
	JOB_CATCH_UP_MS = 2000 /* allowed for delayed reports, such as after a start or a stall */
};

struct job_publisher;

/* Everything that the configuration points to must outlive the publisher. */
struct job_publisher_config {
	const char *name; /* of the job */
	struct subject_table *subjects;
	const struct shared_state *shared; /* for the output and the host of a run */
	struct job_outputs *outputs; /* receives the output of each run that has ended */
	struct probe_runner *runner; /* for its canary */
};

/* A job as all monitors know it. */
struct job_view {
	struct job_record all; /* their merged records */
	/* The following members are valid only if the job is declared. */
	const char *schedule; /* as declared */
	struct job_rule rule;
	struct job_state state;
};

/* What decides whether this monitor can trust the absence of a report. */
struct job_monitor_status {
	struct shared_view cluster;
	uint64_t timeout_ms; /* the time that a job has to report after a network outage */
	uint64_t catch_up_until_ms; /* loop time until which reports of any job may be delayed */
};

/* Create a publisher. config is copied. */
struct job_publisher *job_publisher_new(const struct job_publisher_config *config);

/* Free the publisher, which may be NULL. */
void job_publisher_free(struct job_publisher *p);

/*
 * Note the state in which the journal has restored the job. A failure stays until the records
 * account for it, because they may have lost it.
 */
void job_publisher_restore(struct job_publisher *p, enum peer_state state);

/* Show as much of a declared job's state as is certain. v was evaluated at the Unix time now_ms. */
void job_publisher_update(struct job_publisher *p, const struct job_view *v,
			  const struct job_monitor_status *monitor, uint64_t now_ms);

/* Return the first loop time after after_ms at which a wait ends, or UINT64_MAX. */
uint64_t job_publisher_due_ms(const struct job_publisher *p,
			      const struct job_monitor_status *monitor, uint64_t after_ms);

/*
 * Show the last run of a job that is not declared, if it has failed. Otherwise forget the job's
 * subject, after reporting a success that ends its failure.
 */
void job_publisher_update_undeclared(const struct job_publisher *p, bool is_settled);

/* Note that a run has reported its end to this process, so that its result is known to be new. */
void job_publisher_note_end(struct job_publisher *p, uint64_t run);

/* Allow JOB_CATCH_UP_MS from now on for delayed reports of this job. */
void job_publisher_await_reports(struct job_publisher *p);

/*
 * Post a failed run of a job with a deadline, if the job is up. Call this as soon as the run is
 * reported: job_publisher_update would skip it if another host's later success has arrived first.
 */
void job_publisher_show_tolerated(const struct job_publisher *p, const struct job_run *run,
				  struct span output);

#endif
