/*
 * Records each call that has an idempotency key as a job, so that a repeated call gets the stored
 * result.
 *
 * The executor queues such a call and relays its input and output, as for any other call. The
 * command, however, runs under a runner process (job_runner.h), and the result of the call is the
 * one that is stored for the job.
 *
 * If an earlier call already holds the key, the new call starts no command. It waits for the job of
 * the earlier call, and then replays that job's output and result.
 */
#include <stdio.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/mem.h"
#include "os/log.h"
#include "bin/rpc/job/job_private.h"
#include "bin/rpc/job/job_runner.h"
#include "bin/rpc/link/refusal.h"

#include "base/banned.h"

struct keyed_call {
	struct job_table *table;
	struct command *command;
	struct job_watch *watch; /* NULL after its last callback */
	char own_id[JOB_ID_BYTES + 1]; /* of the job that this call has created, or empty */
	bool skips_sync, has_input_pipe;
	struct job_runner_files files; /* between prepare and on_spawn */
};

/* Return the call's own job if it has neither started nor ended, or else NULL. */
static struct live_job *unstarted_job(const struct keyed_call *k)
{
	struct live_job *j = job_find_live(k->table, k->own_id);

	return j != NULL && j->phase <= JOB_PHASE_WAITING ? j : NULL;
}

/* --- Events from the job. */

static void on_accepted(void *arg, const struct job_info *job, bool is_duplicate)
{
	const struct keyed_call *k = arg;

	(void)job;
	(void)is_duplicate;
	command_retry(k->command);
}

static void on_refused(void *arg, const struct call_refused *why)
{
	struct keyed_call *k = arg;

	k->watch = NULL;
	command_settle(k->command, NULL, why);
}

static void on_own_end(void *arg, const struct job_info *job)
{
	struct keyed_call *k = arg;
	struct call_refused why = { .why = job->refusal, .text = span_str(job->reason) };
	const struct call_end end = { .code = job->end.code, .is_late = job->end.is_late };
	bool has_result = job->state == CALL_JOB_EXITED ||
			  (job->state == CALL_JOB_CANCELED && job->end.code != 0);

	if (job->state != CALL_JOB_REFUSED)
		job_refuse_key(k->table, job, &why);
	k->watch = NULL;
	command_settle(k->command, has_result ? &end : NULL, &why);
}

static bool on_replay_output(void *arg, int stream, struct span piece)
{
	const struct keyed_call *k = arg;

	return command_replay(k->command, stream, piece);
}

static void on_replay_end(void *arg, const struct job_info *job)
{
	struct keyed_call *k = arg;
	struct call_end end = job->end;

	end.is_replayed = true;
	k->watch = NULL;
	command_settle(k->command, &end, NULL);
}

/*
 * Answer a duplicate call when the earlier job with its key has ended: replay that job's output and
 * result, or refuse the call if the job has no result.
 */
static void on_earlier_end(void *arg, const struct job_info *job)
{
	struct keyed_call *k = arg;
	const struct job_callbacks calls = { .on_output = on_replay_output,
					     .on_end = on_replay_end,
					     .arg = k };
	enum job_key_state state = job_key_state_of(job);
	struct call_refused why;

	if (state == JOB_KEY_SUCCEEDED || state == JOB_KEY_FAILED) {
		k->watch = job_table_follow(k->table, job, 0, &calls);
		return;
	}
	if (state == JOB_KEY_UNUSED)
		(void)refusal_set(&why, CALL_BUSY, "the earlier call with this key did not start");
	else /* it was canceled, or its outcome is unknown */
		job_refuse_key(k->table, job, &why);
	on_refused(k, &why);
}

static void on_end(void *arg, const struct job_info *job)
{
	const struct keyed_call *k = arg;

	if (k->own_id[0] != '\0')
		on_own_end(arg, job);
	else
		on_earlier_end(arg, job);
}

/* --- Requests from the executor. */

/*
 * Claim the key of a call, by creating a job or subscribing to the earlier one with that key.
 * Return NULL and set *why if the call is refused.
 */
static struct keyed_call *open_call(void *table, struct key_claim *claim, struct call_refused *why)
{
	struct keyed_call *k = mem_alloc(sizeof(*k));
	const struct job_request request = { .method = claim->method,
					     .start = claim->start,
					     .caller = claim->caller,
					     .is_keyed_call = true,
					     .lacks_room = claim->lacks_room };
	const struct job_callbacks calls = {
		.on_accepted = on_accepted, .on_refused = on_refused, .on_end = on_end, .arg = k
	};

	*k = (struct keyed_call){ .table = table,
				  .command = claim->command,
				  .skips_sync = claim->method->skips_sync };
	if (!job_submit(table, &request, &calls, &k->watch, why)) {
		mem_free(k);
		return NULL;
	}
	/* The ID is empty if an earlier job has the key. */
	(void)snprintf(k->own_id, sizeof(k->own_id), "%s", job_watch_new_id(k->watch));
	claim->is_taken = k->own_id[0] == '\0';
	return k;
}

static bool may_start(const struct keyed_call *k)
{
	const struct live_job *j = unstarted_job(k);

	return j != NULL && j->phase == JOB_PHASE_WAITING && !j->record.is_canceled;
}

/*
 * Change `child` so that it starts a runner, which runs the original command and stores its result.
 */
static int prepare(struct keyed_call *k, struct child_config *child, struct arena *a)
{
	const struct job_table *t = k->table;
	const struct job_runner_config config = { .rpc = t->rpc,
						  .spool_fd = t->spool_fd,
						  .id = k->own_id,
						  .forwards_output = true,
						  .skips_sync = k->skips_sync,
						  .timeout_ms = child->timeout_ms,
						  .output_max = t->config.limits.output_max,
						  .argv = child->argv };
	struct live_job *j = unstarted_job(k);
	int r = job_runner_prepare(&config, &k->files, a);

	assert(j != NULL);
	/* A call's input is not stored, so the job cannot be rerun if it may have had any. */
	k->has_input_pipe = child->streams[STDIN_FILENO] != CHILD_DEV_NULL;
	j->record.lacks_input = k->has_input_pipe;
	child->argv = k->files.argv;
	child->is_own_program = true;
	child->timeout_ms = 0; /* the runner enforces it */
	return r;
}

static void on_spawn(struct keyed_call *k, int error)
{
	int events_fd = job_runner_close_files(&k->files, error);

	if (events_fd >= 0)
		job_run_watch(unstarted_job(k), events_fd, "started");
}

static void on_input_complete(struct keyed_call *k)
{
	if (!k->has_input_pipe || k->watch == NULL)
		return; /* there is no pipe, or the job has already ended */
	/* If this fails, the runner stores no result, and the outcome is reported as unknown. */
	if (job_runner_ask(k->table->spool_fd, k->own_id, JOB_RUNNER_INPUT_COMPLETE) < 0)
		log_warning("job %s: cannot confirm the end of its input to its runner", k->own_id);
}

static void resume(struct keyed_call *k)
{
	if (k->watch != NULL)
		job_watch_resume(k->watch);
}

static void close_call(struct keyed_call *k)
{
	struct live_job *j = unstarted_job(k);

	job_watch_release(k->watch);
	if (j != NULL)
		job_run_abandon_call(j);
	mem_free(k);
}

const struct key_keeper job_key_keeper = { .claim = open_call,
					   .may_start = may_start,
					   .prepare = prepare,
					   .on_spawn = on_spawn,
					   .on_input_complete = on_input_complete,
					   .resume = resume,
					   .release = close_call };
