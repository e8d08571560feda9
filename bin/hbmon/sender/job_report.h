/*
 * Delivers the start and end reports of a job under `hbmon run` to one monitor over TCP, one report
 * at a time.
 *
 * While the job runs, the reporter stays connected, because the monitor interprets a closed
 * connection as a sign that the run was killed. Whenever the connection breaks, the reporter
 * reconnects and sends the start report again.
 */
#ifndef HBMON_SENDER_JOB_REPORT_H
#define HBMON_SENDER_JOB_REPORT_H

#include "base/buf.h"
#include "bin/hbmon/sender/target.h"

/* The reports for one monitor. */
struct job_queue {
	struct local_sender *sender;
	/*
	 * Consecutive unsigned frames, whose sent_us is a Unix time: the ends of earlier runs, the
	 * start of this run, and eventually its end. The owner only appends.
	 */
	struct buf reports;
	bool is_persistent; /* never give up after a failed attempt */
	loop_fn *on_done; /* called when a reporter is done; see struct job_delivery */
	void *arg;
};

/* The progress of one reporter. */
struct job_delivery {
	size_t answered; /* bytes of reports that the monitor has answered */
	bool is_undeclared; /* the last answer said that the monitor does not know the job */
	bool is_done; /* the end of the run has been answered, or the reporter has given up */
	bool has_started; /* the monitor has recorded the start of the run */
	struct err why; /* why the last attempt failed; empty if unknown */
};

struct job_reporter;

/* Start delivering to the monitor at text, which is HOST:PORT. Both arguments are borrowed. */
struct job_reporter *job_reporter_new(const struct job_queue *queue, struct span text);

/*
 * Announce that the end of the run has been appended to the reports. From now on, the reporter
 * gives up after a failed attempt, unless the monitor is waiting for that end. The caller must set
 * its own timeout.
 */
void job_reporter_finish(struct job_reporter *reporter);

/* Return the progress. The result is valid as long as the reporter. */
const struct job_delivery *job_reporter_delivery(const struct job_reporter *reporter);

/*
 * Close the connection after the loop has stopped. If the end of the run has not been sent yet,
 * send it first, so that a slow monitor does not take the run for killed.
 */
void job_reporter_close(struct job_reporter *reporter);

/* Free the reporter, which may be NULL. The loop must have no background work. */
void job_reporter_free(struct job_reporter *reporter);

/* Parse and consume the first of consecutive frames. Return false if there is no valid one. */
bool job_report_next(struct span *reports, struct heartbeat *out);

#endif
