/*
 * Decides whether periodic jobs, such as cron jobs, run on time and succeed. The tracker records
 * each job's start and end reports in the state that the monitors share, and evaluates the reports
 * that all monitors have received (core/detect/job.h). It passes the resulting state changes to the
 * subject table, which posts them as events. See hbmon.conf(5).
 *
 *	j = job_tracker_new(&config);
 *	r = job_tracker_prepare(j, sections, &err);
 *	job_tracker_adopt(j, detect_ms);      // after the subjects have been restored
 */
#ifndef HBMON_JOB_JOB_TRACKER_H
#define HBMON_JOB_JOB_TRACKER_H

#include "base/err.h"
#include "codec/protocol/heartbeat.h"
#include "core/detect/job.h"
#include "net/loop.h"
#include "bin/hbmon/cluster/shared_state.h"
#include "bin/hbmon/event/subject_table.h"
#include "bin/hbmon/job/job_section.h"
#include "bin/hbmon/probe/probe.h"

struct job_tracker;
struct journal;

/* Everything that the configuration points to must outlive the tracker. */
struct job_tracker_config {
	struct loop *loop;
	struct subject_table *subjects;
	struct shared_state *shared;
	struct journal *journal; /* not open yet; keeps the output of runs; may be NULL */
	struct probe_runner *runner; /* for its canary */
};

/* Create a tracker, which is idle until job_tracker_adopt. config is copied. */
struct job_tracker *job_tracker_new(const struct job_tracker_config *config);

/* Validate the [job] sections. Return 0, or -EINVAL with the file and line in err. */
[[nodiscard]] int job_tracker_check(const struct config_sections *sections, struct err *err);

/* Like job_tracker_check, and keep the declarations for job_tracker_adopt. */
[[nodiscard]] int job_tracker_prepare(struct job_tracker *j, const struct config_sections *sections,
				      struct err *err);

/* Replace the declarations with the prepared ones, and evaluate every job. */
void job_tracker_adopt(struct job_tracker *j, uint64_t detect_ms);

/* Stop posting changes, because the monitor no longer receives reports. j may be NULL. */
void job_tracker_stop(struct job_tracker *j);

/* Free the tracker, which may be NULL. It must have no links. */
void job_tracker_free(struct job_tracker *j);

enum job_receipt {
	JOB_RECEIPT_RECORDED,
	JOB_RECEIPT_UNDECLARED, /* the job has no section; see undeclared_job.h */
	JOB_RECEIPT_FULL /* the job exceeds its rate limit */
};

/* Stands for the connection of a run in progress. */
struct job_link;

/*
 * Record an authenticated start or end report, and set *position_out. The report may be
 * acknowledged once that position is durable.
 *
 * *link belongs to the connection, and is NULL at first. The start of a run sets it, and the end of
 * that run resets it.
 */
enum job_receipt job_tracker_add_report(struct job_tracker *j, const struct heartbeat *report,
					struct job_link **link, uint64_t *position_out);

/*
 * Free a link, which may be NULL, because its connection has ended. If is_dead is false, the run
 * has the detection time to connect again.
 */
void job_link_close(struct job_link *link, bool is_dead);

/* Return how long a run's host may be silent before the run counts as dead. */
uint64_t job_tracker_timeout_ms(const struct job_tracker *j);

/* A report over HTTP. */
struct job_ping {
	struct span name;
	enum {
		JOB_PING_START,
		JOB_PING_END
	} kind;
	uint8_t status; /* exit status, for JOB_PING_END */
	struct span host; /* the client's address */
	struct span run_id; /* chosen by the client, or empty */
	struct span output; /* only the last HEARTBEAT_OUTPUT_BYTES are kept */
};

/* Count an HTTP request for a job. Return false if it exceeds the job's rate limit. */
bool job_tracker_admit_ping(struct job_tracker *j, struct span name);

/*
 * Record a report over HTTP, and set *position_out. The client may be answered once that position
 * is durable. Return false if the job is not declared.
 */
bool job_tracker_add_ping(struct job_tracker *j, const struct job_ping *ping,
			  uint64_t *position_out);

/* Call on_durable whenever more positions are durable. arg must stay valid while the loop runs. */
void job_tracker_subscribe(struct job_tracker *j, loop_fn *on_durable, void *arg);

struct job_run_details {
	struct job_run run;
	struct span output; /* escaped; its data is NULL if it is not known */
};

/* What the status page and the metrics show about a job. */
struct job_details {
	const char *schedule; /* such as "30 2 * * 1-5 Europe/Berlin" or "every 1h" */
	uint64_t last_start_ms, last_end_ms, last_success_ms, next_due_ms; /* Unix time, or 0 */
	int last_status; /* -1 if no run has ended */
	uint32_t running;
	struct span output; /* of the last run that ended, with control characters escaped */
	struct job_run_details runs[JOB_RUNS_KEPT]; /* the latest ones, newest first */
	size_t run_count;
};

/* Describe a job, or return false if it is undeclared. The strings are borrowed from j. */
bool job_tracker_details(const struct job_tracker *j, struct span name, struct job_details *out);

/* Return whether this position would survive a crash. Always true without --state. */
bool job_tracker_is_durable(const struct job_tracker *j, uint64_t position);

#endif
