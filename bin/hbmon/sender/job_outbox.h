/*
 * Delivers the reports of `hbmon run` to all its monitors: those from the spool file, followed by
 * the start and the end of the current run.
 *
 * The monitors share the reports that they receive, so an acknowledgment from one is enough. After
 * job_outbox_finish, the outbox stops the sender's loop within five seconds.
 */
#ifndef HBMON_SENDER_JOB_OUTBOX_H
#define HBMON_SENDER_JOB_OUTBOX_H

#include "bin/hbmon/sender/job_spool.h"

struct job_outbox;

/*
 * Start to deliver the spooled reports on sender->loop. Both pointers are borrowed. If the spool
 * file is locked and may_wait is false, its reports are left to a later delivery.
 */
struct job_outbox *job_outbox_new(struct local_sender *sender, const struct job_spool *spool,
				  bool may_wait);

/* Return the ID of the last run that was read from the spool file for these monitors, or 0. */
uint64_t job_outbox_last_spooled(const struct job_outbox *o);

/* Add the start or the end of the current run. report->sent_us is a Unix time. */
void job_outbox_add(struct job_outbox *o, const struct heartbeat *report);

/* Announce that no report will follow. If is_persistent, a failed attempt is always repeated. */
void job_outbox_finish(struct job_outbox *o, bool is_persistent);

/* Close the connections, after the loop has stopped. */
void job_outbox_close(struct job_outbox *o);

/* Return whether any end report must be sent again. */
bool job_outbox_has_undelivered(const struct job_outbox *o);

/* Make the spool file hold the undelivered reports. Return 0 or a negative errno. */
[[nodiscard]] int job_outbox_save(const struct job_outbox *o);

/* Warn about each monitor that has not answered, or that has no section for the job. */
void job_outbox_warn(const struct job_outbox *o, bool is_lost);

/* Free the outbox. The loop must have no background work. */
void job_outbox_free(struct job_outbox *o);

#endif
