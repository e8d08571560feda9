/*
 * Computes the state of a periodic job that hbmon monitors, such as a cron job, from the job's
 * runs, its schedule and the current time.
 *
 * Each run reaches one of these outcomes at some point in time:
 *
 * - It succeeds or fails when it ends.
 * - It is gone when its connection to the monitor is lost, unless it ends or connects again.
 * - It is hung when it exceeds the maximum run time, unless it ends or is gone.
 *
 * The job's result is the latest outcome of any run, with one exception: while a hung run is still
 * connected, the success of another run does not clear the hang. A hung run without a connection
 * may have been killed, so it overrides a success only for one more maximum run time, or for
 * JOB_HANG_MIN_MS if that is longer.
 *
 * The schedule gives the due times at which runs should start. The job is missed if, since the
 * latest outcome, a due time and its grace period have passed without the start of a run.
 *
 * A job can instead require a success (job_rule.needs_success). A due time is then met only by the
 * start of a run that has succeeded, and the end of the grace period is the deadline for that
 * success. A failed run leaves such a job up, unless the job is also missed.
 *
 * Failures are counted since the last success. Each failed run and each missed due time is one
 * failure, and so is each due time that passes while a run is hung. Until the count reaches
 * job_rule.fall, the caller reports a job that is down or missed only as suspect.
 *
 * The state does not depend on the order in which runs are added, so monitors that know the same
 * runs reach the same conclusion. All times are Unix times in milliseconds, and 0 stands for none.
 */
#ifndef CORE_DETECT_JOB_H
#define CORE_DETECT_JOB_H

#include <stddef.h>

#include "core/detect/peer.h"
#include "core/schedule/schedule.h"

enum {
	JOB_RUNS_KEPT = 16, /* by job_history_trim */
	JOB_RUNS_MAX = 16 * JOB_RUNS_KEPT, /* room for the histories of all monitors */
	JOB_FALL_MAX = 10, /* so many failures fit in a trimmed history */
	JOB_HANG_MIN_MS = 3600000,
	JOB_EARLY_MS = 30000 /* how early a run may start, because its host's clock is ahead */
};

/* What is known about a run. If monitors disagree, the phase that is listed last wins. */
enum job_phase {
	JOB_STARTED, /* it was started over HTTP, so it has no connection */
	JOB_DETACHED, /* its connection is broken, and it may still connect again */
	JOB_LOST, /* its connection was closed, or has stayed broken */
	JOB_ATTACHED, /* it is connected */
	JOB_ENDED
} __attribute__((packed));

struct job_run {
	uint64_t id;
	uint64_t start_ms;
	uint64_t phase_ms; /* when it ended, or the last time at which it is known to have run */
	enum job_phase phase;
	uint8_t status; /* exit status, if it has ended */
	/* The client gave no ID. The end of any such run also ends those that started earlier. */
	bool is_anonymous;
	bool is_pinned; /* see job_history_pin; not stored */
};

/* A set of runs. A zeroed struct is empty. */
struct job_history {
	uint64_t dropped_ms; /* the latest start among the runs that were trimmed */
	size_t count;
	struct job_run runs[JOB_RUNS_MAX];
};

/* Return the run with this ID, or NULL. */
const struct job_run *job_history_find(const struct job_history *h, uint64_t id);

/*
 * Record what this monitor has just observed. It replaces the run's phase, unless the run has
 * ended. The history must not be full.
 */
void job_history_observe(struct job_history *h, const struct job_run *run);

/* Add what any monitor knows about a run, in any order. The history must not be full. */
void job_history_merge(struct job_history *h, const struct job_run *run);

/* End the runs of h that are JOB_STARTED and have ended in all. Return whether there were any. */
bool job_history_copy_ends(struct job_history *h, const struct job_history *all);

/* Keep the JOB_RUNS_KEPT runs that matter most, such as the latest start, outcome and success. */
void job_history_trim(struct job_history *h);

/* Return the run that ended last, or NULL. */
const struct job_run *job_history_last_ended(const struct job_history *h);

/* Return the anonymous run that an anonymous end belongs to, or NULL if none is in progress. */
const struct job_run *job_history_open_anonymous(const struct job_history *h);

/* What is expected of a job. */
struct job_rule {
	const struct schedule *schedule; /* NULL: a run is due every_ms after the last start */
	uint64_t every_ms;
	uint64_t grace_ms;
	uint64_t max_run_ms; /* 0 for the default; see job_run_limit_ms */
	uint64_t since_ms; /* no run is due until after this time */
	uint64_t fall; /* failures that make the job down; 1 if it needs a success */
	bool needs_success; /* a run must succeed within grace_ms, rather than start */
};

/*
 * Return how long a run may take, or 0 if it has no limit. The default is grace_ms for a run that
 * is JOB_STARTED. Any other run has until grace_ms after the first due time that follows its start.
 */
uint64_t job_run_limit_ms(const struct job_rule *rule, const struct job_run *run);

/*
 * Make job_history_trim keep, like connected runs, those runs of h that are open in source: they
 * were started over HTTP with an ID, and can still outweigh a success at now_ms or later.
 *
 * source is h or another monitor's history. If such a run has ended in h, it would appear hung once
 * its end was trimmed.
 */
void job_history_pin(struct job_history *h, const struct job_history *source,
		     const struct job_rule *rule, uint64_t now_ms);

/*
 * One of:
 *
 *	PEER_UP       PEER_NO_CAUSE      no run has an outcome yet
 *	PEER_UP       PEER_HEARD         the run has succeeded
 *	PEER_SUSPECT  PEER_UNREACHABLE   the job is up, but the run is detached
 *	PEER_DOWN     PEER_EXIT, PEER_GONE or PEER_HUNG
 *
 * If the rule needs a success, the state is PEER_DOWN only if the job is missed and the run has
 * failed since that due time. Otherwise it is PEER_UP, with any of these causes.
 */
struct job_result {
	enum peer_state state;
	enum peer_cause cause;
	uint8_t status; /* for PEER_EXIT */
	uint64_t id; /* of the run */
};

struct job_state {
	struct job_result result;
	uint64_t outcome_ms; /* when the run of the result had its outcome, or 0 */
	uint64_t missed_ms; /* the first missed due time that no outcome has superseded, or 0 */
	uint64_t due_ms; /* the next due time that a run can still meet, or 0 */
	uint64_t change_ms; /* when time alone may change the state; UINT64_MAX for never */
	uint64_t last_start_ms;
	uint32_t running;
	/* The consecutive failures, which are exact below fall, and those with an exit status. */
	uint32_t failures, exits;
};

/* Return the state of a job at now_ms. */
struct job_state job_evaluate(const struct job_history *h, const struct job_rule *rule,
			      uint64_t now_ms);

#endif
