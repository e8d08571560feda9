/*
 * Private declarations of the job table, which manages the jobs of `rpc serve`. These files
 * implement the table:
 *
 *	job_table.c	the public interface, and job_table_advance
 *	job_store.c	the state directory: recovery, syncs and retention
 *	job_run.c	starting commands and collecting their results
 *	job_flush.c	the flush of the file systems after the command of a direct job
 *	job_watch.c	subscriptions to the output and result of a job
 *	keyed_call.c	the jobs that record calls with an idempotency key
 *	job_resolve.c	an operator's answers for jobs whose outcome is unknown
 *
 * An event handler only changes state and calls job_table_wake. The event loop then calls
 * job_table_advance, which visits all jobs and takes every step that has become possible.
 */
#ifndef RPC_JOB_JOB_PRIVATE_H
#define RPC_JOB_JOB_PRIVATE_H

#include <sys/types.h>

#include "process/flush/flush.h"
#include "bin/rpc/exec/key_keeper.h"
#include "bin/rpc/job/job_db.h"
#include "bin/rpc/job/stored_job.h"

enum {
	JOB_RETRY_MS = 1000, /* after a failure that may be temporary */
	JOB_WAKE_NOW = 0 /* for job_table_wake */
};

/* For job_finish: when callers may see the final state of a job. */
enum {
	JOB_REPORT_AFTER_SYNC = false,
	JOB_REPORT_AT_ONCE = true
};

enum live_job_phase {
	JOB_PHASE_INPUT, /* another thread is writing the input */
	JOB_PHASE_ACCEPTING, /* until the first record is durable */
	JOB_PHASE_WAITING, /* for a turn and a slot */
	JOB_PHASE_RECOVERING, /* its files could not be opened yet; it may have a runner */
	JOB_PHASE_RUNNING,
	JOB_PHASE_ENDING /* until the final record is durable */
};

enum job_outcome {
	JOB_OUTCOME_OK,
	JOB_OUTCOME_FAILED,
	JOB_OUTCOME_TIMEOUT,
	JOB_OUTCOME_CANCELED,
	JOB_OUTCOME_REFUSED,
	JOB_OUTCOME_UNKNOWN,
	JOB_OUTCOMES
};

/* What the latest job with a key means for the next request with that key. */
enum job_key_state {
	JOB_KEY_UNUSED, /* the job has ended without starting */
	JOB_KEY_PENDING,
	JOB_KEY_SUCCEEDED,
	JOB_KEY_FAILED,
	JOB_KEY_CANCELED,
	JOB_KEY_IN_DOUBT
};

/* A job that has not ended, or whose end is not in the database yet. */
struct live_job {
	struct live_job *next, **prev_next;
	struct job_table *table;
	enum live_job_phase phase;
	struct stored_job record; /* its arguments are empty, or point to `arguments` */
	struct caller caller;
	struct buf arguments, input; /* released as soon as the disk or the command has them */
	bool awaits_acceptance; /* submitted to this process, and not accepted yet */
	bool is_executor_call; /* a call to this process, which the executor counts and logs */
	bool is_dirty; /* record differs from the database */
	bool is_credential_checked; /* since the last reload */
	bool is_revoked; /* its caller's credential has been withdrawn */
	bool is_end_visible; /* its final state may be reported */
	uint64_t write_number; /* of the latest write of its record */
	uint64_t stored_bytes; /* of its record in the database; 0 until the first write */
	uint64_t retry_at_ms;
	int start_error; /* why its runner could not be started, until retry_at_ms */
	uint64_t give_up_at_ms; /* while its program is missing; otherwise 0 */
	int input_error; /* set by the thread that writes the input */
	/* For a job with a runner. */
	struct turn *turn;
	struct loop_poll *poll;
	int events_fd;
	pid_t pid; /* 0 if the runner was adopted */
	/* For a direct job. */
	struct command *command;
	struct job_watch *submitter; /* receives the output; may be NULL */
	size_t input_sent, input_consumed;
	bool is_feeding;
	bool began_after_shutdown; /* the server has outlived it, so it was a stray signal */
	bool has_exited; /* its command has exited, and its result needs a flush */
	uint64_t exited_ms;
	struct job_flush *flush; /* which other jobs may share; NULL until it has begun */
	struct flush_baseline baseline; /* from the start of a direct job's command */
	bool awaits_start_sync; /* it has waited, and CALL_JOB_RUNNING is not durable yet */
};

struct job_table {
	struct job_table_config config;
	char *dir, *rpc;
	char state_id[JOB_STATE_ID_BYTES + 1]; /* see job_table_state_id */
	char new_state_id[JOB_STATE_ID_BYTES + 1]; /* random; for a directory that needs one */
	bool keeps_state_id; /* state_id applies, and not new_state_id */
	struct loop_timer *timer;
	uint64_t due_ms; /* of the timer */
	struct live_job *jobs, **jobs_end; /* in order of submission */
	struct job_watch *watches;
	uint64_t runner_count;
	uint64_t outcomes[JOB_OUTCOMES];
	struct err refusal; /* storage for the latest refusal text */
	loop_fn *on_idle;
	void *idle_arg;
	bool is_draining;
	bool has_warned; /* a failure of the disk has been logged and persists */
	struct flusher flusher;
	struct job_flush *flush; /* the one that the flusher is serving, or NULL */
	uint64_t flusher_closes_at_ms;

	/* The state directory. dir_fd is -1 until it has been opened and locked. */
	int dir_fd, lock_fd, spool_fd;
	bool is_locked_out; /* another server has the lock */
	struct job_db *db;
	uint64_t record_count, record_bytes; /* in the database */
	uint64_t spool_bytes; /* inputs, and outputs of the jobs that have ended */
	uint64_t output_bytes; /* the part of spool_bytes that may be deleted */
	/* Writes are numbered. These are the last that was made, is durable, and is awaited. */
	uint64_t latest_write, durable_write, awaited_write;
	uint64_t sync_at_ms; /* for writes that no job awaits */
	uint64_t sweep_at_ms, repair_at_ms;
	uint64_t syncing_write, sync_began_us; /* of the sync in progress */
	int sync_error, checkpoint_error; /* set by the thread that syncs */
	bool is_syncing, is_checkpointing, is_path_durable;
	bool needs_repair; /* a sync has failed, so further syncs of this log prove nothing */
	struct metrics_histogram sync_time;
};

/* --- job_table.c */

/* Advance all jobs and subscriptions. This runs callbacks, so only the loop may call it. */
void job_table_advance(void *table);

/* Make the loop call job_table_advance no later than at_ms, which may be JOB_WAKE_NOW. */
void job_table_wake(struct job_table *t, uint64_t at_ms);

/* Append a job with a copy of the record, without its arguments. */
struct live_job *job_new(struct job_table *t, const struct stored_job *record);

/* Free a job, without any effect on its runner or its turn. */
void job_free(struct live_job *j);

/* Return the job in memory that has this ID, or NULL. */
struct live_job *job_find_live(const struct job_table *t, const char *id);

/* Describe a job as callers may see it. */
void job_describe(const struct live_job *j, struct job_info *out);

/* Return whether the job's record is durable. If it is not, ask for a sync. */
bool job_await_sync(struct live_job *j);

/* Log and count the final state in j->record, and begin to store it. */
void job_finish(struct live_job *j, bool reports_at_once);

/* Refuse a job that awaits acceptance, because it cannot be made durable. */
void job_reject(struct live_job *j, int error);

/* Like job_table_submit, but do not log a refusal. */
[[nodiscard]] bool job_submit(struct job_table *t, const struct job_request *request,
			      const struct job_callbacks *calls, struct job_watch **out,
			      struct call_refused *why);

/* Find the latest job with the key of `wanted`. Return 0, -ENOENT or an error of the database. */
int job_find_key(struct job_table *t, const struct job_info *wanted, struct stored_job *out);

enum job_key_state job_key_state_of(const struct job_info *job);

/* Return whether a job has ended in such a way that only an operator can tell its effect. */
bool job_is_in_doubt(const struct stored_job *stored);

/* Set the refusal for a key whose job was canceled or is in doubt. Its text names the job. */
void job_refuse_key(struct job_table *t, const struct job_info *job, struct call_refused *why);

/* --- keyed_call.c */

extern const struct key_keeper job_key_keeper;

/* --- job_store.c */

/*
 * Open, lock and recover the state directory, unless it is open. Return 0, -ENOENT if it does not
 * exist and may_create is false, -EBUSY if another server has it, or another negative errno.
 */
[[nodiscard]] int job_store_open(struct job_table *t, bool may_create, struct err *err);

/* Sync and close the state directory. This blocks. */
void job_store_close(struct job_table *t);

/* Return whether the open state directory, its spool or its database has been deleted. */
bool job_store_is_deleted(const struct job_table *t);

/* Decode the row that job_db_run has returned with status r, and log any failure. */
[[nodiscard]] int job_store_decode(struct job_table *t, int r, const struct job_row *row,
				   struct stored_job *out);

/* Read the record of a job, or return -ENOENT. Its arguments point into the row. */
[[nodiscard]] int job_store_read(struct job_table *t, const char *id, struct job_row *row,
				 struct stored_job *out);

/* Write the job's record, and clear is_dirty. Return 0, -EAGAIN to try later, or an error. */
[[nodiscard]] int job_store_save(struct live_job *j);

/* Delete the input and output of a job that has ended. */
void job_store_discard_files(struct job_table *t, const char *id);

/* Remove the files that only an unfinished job needs. Input that is kept counts as output. */
void job_store_retire(const struct live_job *j, bool keeps_input);

/* Return the size of what counts toward total_max and cannot be deleted to make room. */
uint64_t job_store_required_bytes(const struct job_table *t);

/*
 * Delete old output, that of the named caller first, until `size` more bytes fit into total_max and
 * the file system. Return false, and delete nothing, if they cannot fit into total_max.
 */
bool job_store_make_room(struct job_table *t, uint64_t size, const char *caller);

/* Log a failure of the state directory, unless the previous one persists. */
void job_store_warn(struct job_table *t, const char *text, int error);

/* Start the sync, checkpoint or expiry that is due. */
void job_store_advance(struct job_table *t);

/* --- job_run.c */

/* Continue a job from the database: adopt its runner, collect its result, or queue it again. */
void job_run_recover(struct live_job *j);

/* Start a waiting job if it has a turn and a slot. */
void job_run_advance(struct live_job *j);

/* Store in info->reason why a queued job has not started, if something holds it up. */
void job_run_explain_wait(const struct live_job *j, struct job_info *info);

/* Mark a job as running, take over the events FIFO of its runner, and log `event`. */
void job_run_watch(struct live_job *j, int events_fd, const char *event);

/* End the job of a call whose command has not started, and never will. */
void job_run_abandon_call(struct live_job *j);

/* --- job_flush.c */

/* Return the state of the flush for a job whose command has exited, and start it when it is due. */
enum flush_state job_flush_check(struct live_job *j);

/* Give up the job's share of a flush, if it has one. */
void job_flush_leave(struct live_job *j);

/* Let the flusher's child exit if it is no longer needed. */
void job_flush_advance(struct job_table *t);

/* --- job_watch.c */

/* Return the ID of the job that a submission has created, or "" for a duplicate. */
const char *job_watch_new_id(const struct job_watch *w);

/*
 * Subscribe to a job, or to one that has ended if j is NULL and `ended` describes it. The
 * subscription begins with on_accepted.
 */
struct job_watch *job_watch_submission(struct job_table *t, struct live_job *j,
				       const struct job_info *ended, bool is_duplicate,
				       const struct job_callbacks *calls);

/* Pass output of a direct job to its submitter. Return false to pause the command. */
bool job_watch_pass(struct job_watch *w, int stream, struct span piece);

/* Note that the job's output was discarded; see on_restart in struct job_callbacks. */
void job_watch_restart_all(struct live_job *j);

/* Give the job's final state to its subscriptions, which then no longer refer to it. */
void job_watch_settle_all(struct live_job *j);

/* Run the callbacks that are due. Return whether a submitter is still waiting for an answer. */
bool job_watch_advance_all(struct job_table *t);

/* Free all subscriptions, without callbacks. */
void job_watch_free_all(struct job_table *t);

#endif
