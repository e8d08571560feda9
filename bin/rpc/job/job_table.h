/*
 * Manages the jobs of `rpc serve`: calls that are recorded on disk, and run without a connected
 * client. Both `rpc call --detach` and webhook requests create jobs.
 *
 *	if (!job_table_submit(table, &request, &callbacks, &watch, &why))
 *		...refused; no callback runs...
 *	...on_accepted: the job is durable...
 *	...on_output and on_end, if they are set...
 *
 * A queued job survives a crash of the server, and then starts in its original order. A running job
 * also survives, because it belongs to a separate "runner" process, which saves the job's output
 * and exit status in files.
 *
 * A "direct" job (job_request.is_direct) is a cheaper kind, for a webhook whose response carries
 * the command's output. It has a stored record, which prevents a second run with the same
 * idempotency key, but no runner and no saved output. A direct job ends if the server dies, and its
 * output goes only to the submitter.
 *
 * No callback runs from within a function of this module, except job_table_list. A callback may
 * call any function here except job_table_free.
 */
#ifndef RPC_JOB_JOB_TABLE_H
#define RPC_JOB_JOB_TABLE_H

#include "codec/protocol/call.h"
#include "daemon/log.h"
#include "daemon/metrics.h"
#include "net/loop.h"
#include "bin/rpc/exec/executor.h"
#include "bin/rpc/method/caller.h"
#include "bin/rpc/method/methods.h"

struct job_table;

/* A subscription to one job. It is valid until its last callback begins, or job_watch_release. */
struct job_watch;

enum {
	JOB_ID_BYTES = 12, /* random hexadecimal digits */
	JOB_STATE_ID_BYTES = 32, /* random hexadecimal digits */
	JOB_REASON_BYTES = 200,
	JOB_EVENT_BYTES_MAX = 100,
	JOB_ARGUMENTS_BYTES = 1024, /* that are retained after the end of a job */
	JOB_INPUT_BYTES_MAX = 32 << 20,
	JOB_OUTPUT_PIECE_BYTES = CALL_DATA_BYTES_MAX /* the most that on_output receives at once */
};

struct job_info {
	char id[JOB_ID_BYTES + 1];
	enum call_job_state state;
	char method[CALL_METHOD_BYTES_MAX + 1];
	char caller[CALLER_NAME_BYTES];
	char owner[CALLER_NAME_BYTES]; /* of the key: the caller, or that of the job it reruns */
	char key[CALL_KEY_BYTES_MAX + 1]; /* empty if the job has none */
	char delivery[CALL_KEY_BYTES_MAX + 1], event[JOB_EVENT_BYTES_MAX + 1]; /* of a webhook */
	char arguments[JOB_ARGUMENTS_BYTES]; /* as in struct call_job */
	size_t arguments_bytes;
	uint64_t submitted_ms, started_ms,
		ended_ms; /* since the Unix epoch; 0: not yet, or never */
	struct call_end end; /* is_cut: output is missing from the spool, see dropped_bytes */
	enum call_refusal refusal; /* only for CALL_JOB_REFUSED */
	char reason[JOB_REASON_BYTES]; /* may explain a queued, refused or unknown job */
	/* Of both streams together: spooled so far, and missing. */
	uint64_t output_bytes, dropped_bytes;
};

/* Return "queued", "running", "exited", "canceled", "refused" or "unknown". */
const char *job_state_name(enum call_job_state state);

/* --- Submitting and following. */

struct job_request {
	const struct method *method; /* NULL is refused with CALL_NO_METHOD */
	/*
	 * The method's name, the arguments and the optional key. A key is unique per method and
	 * caller name. timeout_ms limits the run time, without the time in the queue.
	 */
	const struct call_start *start;
	const struct caller *caller;
	struct span input; /* complete; at most JOB_INPUT_BYTES_MAX */
	bool ignores_changes; /* a known key is a duplicate, whatever the arguments and input */
	bool is_webhook; /* a repetition is an automatic retry */
	bool is_keyed_call; /* the executor queues and starts it; see keyed_call.c */
	bool lacks_room; /* the executor is full, so only a duplicate can be accepted */
	struct span
		event; /* of a webhook, for RPC_EVENT; at most JOB_EVENT_BYTES_MAX, without NUL */
	struct span delivery; /* the ID that the sender of a webhook shows */
	bool is_direct; /* see above; requires on_end */
	const char *owner; /* as in struct job_info; NULL: the caller */
	uint64_t rerun_id; /* identifies a request for a rerun; otherwise 0 */
};

struct job_callbacks {
	/*
	 * The job is durable; job_table_submit only. is_duplicate means that the key was known, and
	 * `job` is the earlier job. This is the last callback if on_end is NULL.
	 */
	void (*on_accepted)(void *arg, const struct job_info *job, bool is_duplicate);
	/*
	 * The job could not be made durable and will not run. This replaces all other callbacks.
	 * It also replaces on_end if a drain leaves the earlier job of a duplicate in the queue.
	 * A duplicate without on_end also gets it if the earlier job is a call that never starts.
	 */
	void (*on_refused)(void *arg, const struct call_refused *why);
	/*
	 * Receive output of stream 1 or 2. The piece counts as consumed in any case. Return false
	 * to pause both streams until job_watch_resume. May be NULL.
	 */
	bool (*on_output)(void *arg, int stream, struct span piece);
	/*
	 * The job runs again, and the output that was delivered has been discarded. This is the
	 * last callback. If it is NULL, the new run's output follows instead.
	 */
	void (*on_restart)(void *arg);
	/* The job has reached a final state, and all of its available output has been delivered. */
	void (*on_end)(void *arg, const struct job_info *job);
	void *arg;
};

/*
 * Submit a job, and store the subscription in *out. Everything is copied. If on_end is set, the
 * subscription goes on to follow the job from the start of its output, also for a duplicate. The
 * output of a direct job is not available to duplicates, whose end.is_cut is then set.
 *
 * The key of a job that was refused may be used again. So may that of a job that has failed,
 * except by an automatic retry, and that of an unknown job if the method is idempotent. A generated
 * key recurs only in automatic retries, so it is used again only if its job was refused.
 *
 * Return false and set *why if the call is not authorized (as for executor_add), the key is known
 * with other arguments (CALL_KEY_REUSED), a limit is reached or the disk is full (CALL_BUSY), or
 * the server is draining (CALL_LEAVING). The refusal is logged. why->text is valid until the next
 * call.
 */
[[nodiscard]] bool job_table_submit(struct job_table *t, const struct job_request *request,
				    const struct job_callbacks *calls, struct job_watch **out,
				    struct call_refused *why);

/*
 * Submit a job with the method, arguments, event, input and key of one that has ended without
 * success, like job_table_submit. Consecutive requests with equal `bytes` get the same new job.
 */
[[nodiscard]] bool job_table_rerun(struct job_table *t, const struct caller *caller,
				   const struct call_job_request *request,
				   const struct job_callbacks *calls, struct job_watch **out,
				   struct call_refused *why);

/*
 * Follow a job that job_table_find or on_accepted has just described, through on_output and on_end.
 * Skip the first `offset` bytes of its output, counting both streams.
 */
struct job_watch *job_table_follow(struct job_table *t, const struct job_info *job, uint64_t offset,
				   const struct job_callbacks *calls);

/* Resume the output that on_output paused. */
void job_watch_resume(struct job_watch *w);

/* End a subscription before its last callback. The job is not affected. Accepts NULL. */
void job_watch_release(struct job_watch *w);

/*
 * --- Inspecting and canceling. A caller has its own jobs while their method allows it, and those
 * of the methods that it operates.
 */

/*
 * Return false and set *why if the jobs cannot be read now, for example because another server has
 * the state directory. The functions below would then find no jobs.
 */
bool job_table_is_available(struct job_table *t, struct call_refused *why);

/* Describe a job. Return false and set *why if the caller has no such job, or it is unreadable. */
bool job_table_find(struct job_table *t, const struct caller *caller, struct span id,
		    struct job_info *out, struct call_refused *why);

/* Receive a job. Return false to stop the listing. */
typedef bool job_visit_fn(void *arg, const struct job_info *job);

/*
 * Pass the caller's jobs to visit, newest first, beginning after the job with the ID `after` unless
 * that is empty. Return 0, -ENOENT if the caller has no such job, or -EIO if unreadable records
 * were left out. visit must not call this module.
 */
int job_table_list(struct job_table *t, const struct caller *caller, struct span after,
		   job_visit_fn *visit, void *arg);

/*
 * Cancel a job that job_table_find has found for the caller, unless it has ended: remove it from
 * the queue, or terminate its command and all descendants. Follow the job to learn when that is
 * complete and durable; it may still end in another state. Return 0 or a negative errno.
 */
[[nodiscard]] int job_table_cancel(struct job_table *t, const struct caller *caller,
				   const char *id);

/*
 * Record whether a job from job_table_find took effect, if it was lost or cut short. Any other
 * ended job is left alone. Follow the job to learn when the answer is durable. Return false and
 * set *why if the job has not ended, is not the latest with its key, or cannot be read.
 */
[[nodiscard]] bool job_table_resolve(struct job_table *t, const struct caller *caller,
				     const char *id, bool has_succeeded, struct call_refused *why);

/* --- The life of the table. */

struct job_limits {
	uint64_t input_max; /* bytes per job; 0: only JOB_INPUT_BYTES_MAX */
	uint64_t output_max; /* spooled bytes per job, not counting the end of truncated output */
	uint64_t retention_ms; /* from the end of a job until it is forgotten */
	uint64_t running_max, queued_max; /* direct jobs run in the slots of the executor */
	uint64_t total_max; /* bytes of records, input, and the output of jobs that have ended */
};

struct job_table_config {
	/* These are borrowed. */
	struct loop *loop;
	struct executor *executor;
	struct methods *methods; /* consulted again when a queued job starts */
	struct call_log *call_log;
	const struct daemon_log *log;
	const char *dir; /* the state directory, which is created for the first job */
	bool is_required; /* create dir at once, and fail if it cannot be used */
	bool waits_for_lock; /* if another server has dir, open it later instead of failing */
	struct job_limits limits;
	/* Return whether the credential with which a job was submitted is still valid. */
	bool (*accepts_caller)(void *arg, const struct caller *caller, const char *method);
	void *arg;
};

/*
 * Open the table. If the directory exists, lock it, read the database, adopt the running jobs and
 * queue the others. Return 0 or a negative errno.
 */
[[nodiscard]] int job_table_open(struct job_table **out, const struct job_table_config *config,
				 struct err *err);

/*
 * Free the table and its subscriptions, after the loop has stopped and the executor has been freed.
 * Runners continue. Accepts NULL.
 */
void job_table_free(struct job_table *t);

/* Check that a server could create the state directory or write to it. This changes nothing. */
[[nodiscard]] int job_table_check_dir(const char *dir, struct err *err);

/* Return why jobs cannot be stored now, or NULL. */
const char *job_table_why_not_ready(const struct job_table *t);

/*
 * Change the limits; a running job keeps its output_max. Then, from the loop, ask accepts_caller
 * about every job again: a queued job that it rejects is refused, and a running one is logged.
 */
void job_table_reload(struct job_table *t, const struct job_limits *limits);

/*
 * Refuse new jobs and start no queued ones, which stay in the database for the next server. Call
 * on_idle once every submission has been answered and every direct job has ended. Runners are not
 * waited for.
 */
void job_table_drain(struct job_table *t, loop_fn *on_idle, void *arg);

/* Write the metrics of jobs. */
void job_table_write_metrics(const struct job_table *t, struct metrics_writer *w);

/*
 * Return the random ID of the state directory or, if there is no directory yet, the ID that this
 * table will give it. The ID changes if the database is lost, and is "" for a database that is
 * older than the IDs. The table owns the string.
 */
const char *job_table_state_id(const struct job_table *t);

/* Return how long a finished job and its idempotency key are remembered. */
uint64_t job_table_retention_ms(const struct job_table *t);

#endif
