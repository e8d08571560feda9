/*
 * Takes one item of a batch from the read of its record to its stored result and printed output. A
 * batch has as many jobs as may run at once. A job never waits: it does what is possible now, and
 * tells the batch's loop what it is waiting for.
 */
#ifndef ONCE_BATCH_JOB_H
#define ONCE_BATCH_JOB_H

#include "client/recipes/request_group.h"
#include "process/flush/flush.h"
#include "bin/once/batch/place.h"
#include "bin/once/batch/successor.h"
#include "bin/once/batch/survey.h"

enum item_job_state {
	JOB_FREE,
	JOB_READING, /* the item's record */
	JOB_DELAYED, /* it waits for its turn under --delay */
	JOB_CLAIMING,
	JOB_RUNNING, /* the command, or the probe of --on-crash */
	JOB_EXITED, /* it needs a flush that starts later */
	JOB_FLUSHING, /* such a flush is in progress */
	JOB_STORING,
	JOB_PRINTING,
	JOB_PAUSED, /* before a retry */
	JOB_OVER /* the item's state is up to date */
};

/* What the jobs of a batch share. */
struct job_pool {
	const struct batch_survey *survey;
	struct batch_session session;
	struct item_place_setup places;
	enum exit_code error; /* of the first logged failure that is not an item's own */
	bool is_rollout; /* see bin/once/batch/rollout.h */
	bool is_stopping; /* no further item or retry starts */
	bool holds_new_items; /* for now, no item without a record starts */
	int end_signal; /* the commands are being terminated because of this signal; or 0 */
	const struct item_job *printer; /* the job whose output is partly written, or NULL */
	int awaited_fd; /* if there is one: the descriptor that must become writable */
	uint64_t delay_ms; /* --delay */
	uint64_t next_start_ms; /* the end of the current delay, or 0 */
	uint64_t ticket_count;
	/* For the flush. Commands that overlap share the baseline of the first. */
	struct flush_baseline baseline;
	bool has_baseline;
};

struct item_job {
	enum item_job_state state;
	struct batch_item *item;
	bool is_new; /* the item had no record when this call claimed it */
	bool has_run; /* this call has tried the item, so it is no longer due */
	/* Its record lets this call run it, now or after another call's attempt. */
	bool is_item_open;
	bool has_lost_write; /* set by the caller: no later flush can confirm the current attempt */
	/* Under --delay, it alone may start a command. The caller sets this in JOB_DELAYED. */
	bool has_turn;
	uint64_t ticket; /* in JOB_DELAYED: the job with the lowest has waited longest */
	uint64_t start_ms; /* of the latest attempt */
	uint64_t due_ms; /* when job_advance is due without an event; UINT64_MAX: never */
	struct item_place
		place; /* while JOB_RUNNING, call job_read_place if its socket is readable */
	struct once_call call;
	struct item_successor successor; /* set by the caller; it outlasts the job's item */
	/* private */
	struct job_pool *pool;
	struct once_command command;
	struct spool spool;
	struct lease lease; /* of the claim; its ID is 0 if there is none */
	uint64_t failing_since_ms; /* of the store's failures for the current request; or 0 */
	uint64_t renewal_ms; /* of a lease that is not the batch's */
	uint64_t resume_ms; /* the end of JOB_PAUSED */
	enum request_state outcome; /* the state to store */
	bool has_ended; /* in JOB_RUNNING: the place has reported the attempt */
	bool takes_only_new, is_probing, will_retry, is_stored;
	bool is_offered, is_answered; /* its request has had its chance in a group, and is done */
	bool is_claim_pending; /* the record holds a claim that the store has not acknowledged */
	bool follows_doubt; /* the latest attempt that has started has crashed */
};

void job_init(struct item_job *job, struct job_pool *pool);
void job_release(struct item_job *job);

/* Give an item to a free job. With takes_only_new, the job ends if the item has a record. */
void job_begin(struct item_job *job, struct batch_item *item, bool takes_only_new);

/* Let a free job start the command of its successor, for which successor_may_start holds. */
void job_begin_successor(struct item_job *job);

/* Return whether the job is about to store a success, with a request that can join a group. */
bool job_has_success(const struct item_job *job);

/* Stop the batch because of a failure that has been logged. */
void job_pool_fail(struct job_pool *pool, enum exit_code code);

/* Read from the job's place. The caller must read its signals before the next job_advance. */
void job_read_place(struct item_job *job);

/* Pass a signal to the job's command, if that is running. */
void job_signal(const struct item_job *job, int number);

/* Return whether the job has an item whose attempt has failed, or is about to count as failed. */
bool job_is_failing(const struct item_job *job);

/* Do all that needs no waiting, and set job->due_ms. */
void job_advance(struct item_job *job);

/* Return whether the job needs job_offer_request before it can go on. */
bool job_has_request(const struct item_job *job);

/*
 * Add the job's request to a group, which may be NULL. Send the group before the next job_advance,
 * which makes the request by itself if the group has not.
 */
void job_offer_request(struct item_job *job, struct request_group *group);

/* Announce the end of the flush, in the state JOB_FLUSHING. */
void job_note_flush(struct item_job *job, bool is_confirmed);

/* Free a job that is over. */
void job_end(struct item_job *job);

#endif
