/*
 * Starts the commands of queued jobs, watches the "runner" processes that supervise those commands,
 * and collects the results.
 *
 * A runner records durably in the job's output file that it is about to start the command; see
 * job_runner.h. After a crash, that file, and not the database, tells whether the command may have
 * started. The server therefore needs no sync of its own when it starts a runner.
 *
 * There are three kinds of jobs:
 *
 * - An ordinary job waits in this table until it has a turn under its method's concurrency limit
 *   and a free slot. The table then starts its runner.
 * - A "keyed call" records a connected client's call that has an idempotency key. The executor,
 *   which runs all calls (exec/executor.h), queues it and starts its runner.
 * - A "direct" job serves a webhook that responds with the output. The executor runs its command,
 *   j->command, without a runner.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "os/clock.h"
#include "os/fd.h"
#include "bin/rpc/exec/launch.h"
#include "bin/rpc/job/job_private.h"
#include "bin/rpc/job/job_runner.h"
#include "bin/rpc/job/job_spool.h"
#include "bin/rpc/method/admit.h"

#include "base/banned.h"

enum {
	ATTEMPTS_MAX = 3, /* runners of one job that may end without a result */
	PROGRAM_WAIT_MS = 10000 /* for a missing program, which a deployment may be replacing */
};

static struct call_start start_of(const struct stored_job *stored)
{
	return (struct call_start){ .method = span_str(stored->info.method),
				    .key = span_str(stored->info.key),
				    .timeout_ms = stored->timeout_ms,
				    .input_hash = stored->input_hash,
				    .count = stored->count,
				    .arguments = stored->arguments };
}

static const struct method *method_of(const struct live_job *j)
{
	return methods_find(j->table->config.methods, span_str(j->record.info.method));
}

static void refuse(struct live_job *j, enum call_refusal why, struct span text)
{
	char reason[JOB_REASON_BYTES];

	(void)snprintf(reason, sizeof(reason), "%.*s", (int)text.len,
		       text.len == 0 ? "" : text.data);
	/* A queued job has a start time only if it was queued again after losing its runner. */
	if (!j->record.is_direct && j->record.info.state == CALL_JOB_QUEUED &&
	    j->record.info.started_ms != 0)
		why = CALL_KEY_CRASHED; /* an earlier attempt has run */
	job_info_set_refusal(&j->record.info, why, reason);
	job_finish(j, j->record.is_direct);
}

static void finish_unknown(struct live_job *j, const char *reason)
{
	j->record.info.state = CALL_JOB_UNKNOWN;
	(void)snprintf(j->record.info.reason, sizeof(j->record.info.reason), "%s", reason);
	job_finish(j, j->record.is_direct);
}

void job_run_abandon_call(struct live_job *j)
{
	job_info_set_refusal(&j->record.info, CALL_BUSY,
			     "the call ended before its command started");
	job_finish(j, JOB_REPORT_AT_ONCE);
}

/* --- Direct jobs. */

/*
 * Pass a direct job's input to its command, each piece only after the previous one was consumed.
 * Close the input after the last piece.
 */
static void feed_input(struct live_job *j)
{
	if (j->is_feeding)
		return; /* command_write below has called back, or the input has ended */
	j->is_feeding = true;
	while (j->input_sent == j->input_consumed && j->input_sent < j->input.size) {
		struct span piece = span_from(buf_span(&j->input), j->input_sent);

		if (piece.len > CALL_DATA_BYTES_MAX)
			piece.len = CALL_DATA_BYTES_MAX;
		j->input_sent += piece.len;
		command_write(j->command, piece);
	}
	if (j->input_sent < j->input.size) {
		j->is_feeding = false; /* continue when the command has consumed the piece */
		return;
	}
	buf_release(&j->input);
	command_end_input(j->command);
}

static void on_direct_input(void *arg, size_t bytes)
{
	struct live_job *j = arg;

	j->input_consumed += bytes;
	feed_input(j);
}

static bool on_direct_output(void *arg, int stream, struct span piece)
{
	struct live_job *j = arg;

	j->record.info.dropped_bytes += piece.len;
	return j->submitter == NULL || job_watch_pass(j->submitter, stream, piece);
}

/*
 * End a direct job with its result if the flush that follows its command is done, or as unknown if
 * the flush has failed or the job is canceled.
 */
static void await_flush(struct live_job *j)
{
	const enum flush_state state = job_flush_check(j);

	if (state == FLUSH_DONE) {
		j->record.info.state = CALL_JOB_EXITED;
		job_finish(j, JOB_REPORT_AT_ONCE);
	} else if (state == FLUSH_UNCONFIRMED || j->record.is_canceled) {
		finish_unknown(j, "the file systems were not flushed");
	}
}

/*
 * Handle the exit of a direct job's command. Normally the job ends only after the file systems have
 * been flushed, so that its result is not stored before its work is durable.
 */
static void on_direct_end(void *arg, const struct call_end *end)
{
	struct live_job *j = arg;
	const struct method *m = method_of(j);
	/* A terminated command never has status 0, so 0 means that the cancellation was late. */
	bool is_canceled = j->record.is_canceled && end->code != 0;

	/*
	 * A shutdown signals the command too, which may then exit with any status, even 0, halfway
	 * through its work. A shutdown signal from before the start of the job does not count.
	 */
	if (!is_canceled && !j->began_after_shutdown &&
	    executor_saw_shutdown(j->table->config.executor)) {
		finish_unknown(j, "a shutdown interrupted it");
		return;
	}
	j->record.info.end = *end;
	/* No flush follows a cancellation or a timeout, or if the method has sync = no. */
	if (is_canceled || end->is_late || (m != NULL && m->skips_sync)) {
		j->record.info.state = is_canceled ? CALL_JOB_CANCELED : CALL_JOB_EXITED;
		job_finish(j, JOB_REPORT_AT_ONCE);
		return;
	}
	j->command = NULL;
	j->has_exited = true;
	j->exited_ms = loop_now_ms(j->table->config.loop);
	job_table_wake(j->table, JOB_WAKE_NOW);
}

/* End a direct job that its server could not complete. */
static void abandon_direct(struct live_job *j, const char *reason)
{
	if (j->record.info.state == CALL_JOB_QUEUED)
		refuse(j, CALL_BUSY, span_str(reason));
	else
		finish_unknown(j, reason);
}

/*
 * The first record says CALL_JOB_RUNNING, so a job that starts at once needs no other. One that
 * must wait is recorded as queued, and starts only when CALL_JOB_RUNNING is durable again.
 */
static bool may_start_direct(void *arg, bool has_slot)
{
	struct live_job *j = arg;
	const struct method *m = method_of(j);
	struct job_info *info = &j->record.info;

	if (has_slot != (info->state == CALL_JOB_RUNNING)) {
		info->state = has_slot ? CALL_JOB_RUNNING : CALL_JOB_QUEUED;
		info->started_ms = has_slot ? clock_wall_ms() : 0;
		j->awaits_start_sync = has_slot;
		j->is_dirty = true;
		job_table_wake(j->table, JOB_WAKE_NOW);
	}
	if (has_slot && !j->awaits_start_sync && (m == NULL || !m->skips_sync))
		flush_prepare(&j->baseline);
	return !j->awaits_start_sync;
}

/*
 * End a direct job that the executor has refused. The executor reports CALL_LATE if the server has
 * stopped a queued command, which it does after a revocation or a cancellation.
 */
static void on_direct_refused(void *arg, const struct call_refused *why)
{
	struct live_job *j = arg;

	if (why->why == CALL_LEAVING) { /* the executor is being freed */
		abandon_direct(j, "the server was stopped");
	} else if (why->why == CALL_LATE && j->is_revoked) {
		refuse(j, CALL_DENIED, SPAN_LITERAL(CALLER_WITHDRAWN));
	} else if (why->why == CALL_LATE && j->record.is_canceled) {
		j->record.info.state = CALL_JOB_CANCELED;
		j->record.info.started_ms = 0; /* it has never run */
		job_finish(j, JOB_REPORT_AT_ONCE);
	} else {
		refuse(j, why->why, why->text);
	}
}

/*
 * Queue a direct job with the executor, which runs its command without a runner. The executor need
 * not record the key (keeps_key), because the job's record already prevents duplicates.
 */
static void start_direct(struct live_job *j)
{
	const struct call_start start = start_of(&j->record);
	const struct command_callbacks calls = { .on_output = on_direct_output,
						 .on_input_consumed = on_direct_input,
						 .may_start = may_start_direct,
						 .on_end = on_direct_end,
						 .on_refused = on_direct_refused,
						 .arg = j,
						 .keeps_key = true,
						 .event = j->record.info.event };
	struct call_refused why;

	/* A shutdown signal from before the start cannot have interrupted this job. */
	j->began_after_shutdown = executor_saw_shutdown(j->table->config.executor);
	if (!executor_add(j->table->config.executor, method_of(j), &start, &j->caller, &calls,
			  &j->command, &why)) {
		refuse(j, why.why, why.text);
		return;
	}
	j->phase = JOB_PHASE_RUNNING;
	feed_input(j);
}

/* --- The end of a runner. */

static void queue_again(struct live_job *j)
{
	j->record.info.state = CALL_JOB_QUEUED;
	j->phase = JOB_PHASE_WAITING;
	j->is_dirty = true;
	job_table_wake(j->table, JOB_WAKE_NOW);
}

/* Count a runner that has ended without a result. Return whether another one may be started. */
static bool use_up_attempt(struct live_job *j)
{
	return ++j->record.attempts < ATTEMPTS_MAX;
}

/*
 * Queue a job whose command was interrupted, and discard the output of that run, so that the job's
 * output always comes from one run. Return 0, or a negative errno if the job was not queued.
 */
static int queue_rerun(struct live_job *j)
{
	int r = job_spool_discard_output(j->table->spool_fd, j->record.info.id);

	job_watch_restart_all(j); /* even after an error, the output may be gone */
	if (r == 0)
		queue_again(j);
	return r;
}

/*
 * Handle a runner that has ended after starting the command, but without a result. If the job
 * cannot be queued again, its outcome is unknown.
 */
static void handle_lost_result(struct live_job *j)
{
	const struct method *m = method_of(j);
	struct job_info *info = &j->record.info;
	/* A keyed call is not repeated here, because only the executor starts those. */
	bool is_repeatable =
		m != NULL && m->is_idempotent && !j->record.is_keyed_call && !j->record.is_canceled;

	if (is_repeatable && use_up_attempt(j) && queue_rerun(j) == 0) {
		DAEMON_LOG(j->table->config.log, WARNING, "job", "lost its runner; running again",
			   "id", info->id, "method", info->method);
		return;
	}
	finish_unknown(j, "its runner was killed, or the host was restarted");
}

/* Return whether an idempotent job has been queued again because an earlier runner was lost. */
static bool is_queued_after_loss(const struct live_job *j)
{
	return j->record.info.state == CALL_JOB_QUEUED && j->record.attempts > 0 &&
	       method_of(j) != NULL && method_of(j)->is_idempotent;
}

/*
 * Queue a job whose command has never started, unless too many of its runners have failed. A keyed
 * call ends instead, because only the executor starts those.
 */
static void handle_unstarted(struct live_job *j)
{
	if (j->record.is_keyed_call) {
		job_run_abandon_call(j);
		return;
	}
	/*
	 * j->pid is set if this server has started a runner, which must then have failed. Such a
	 * failure counts as an attempt, and delays the next one. A runner of an earlier server does
	 * neither.
	 */
	if (j->pid != 0 && !use_up_attempt(j)) {
		refuse(j, CALL_NOT_RUNNABLE, SPAN_LITERAL("its runner failed before starting it"));
		return;
	}
	j->record.info.started_ms = 0;
	if (j->pid != 0)
		j->retry_at_ms = loop_now_ms(j->table->config.loop) + JOB_RETRY_MS;
	if (j->record.info.state != CALL_JOB_QUEUED)
		queue_again(j);
}

/*
 * Read the output file of a job that has no runner, and end the job or queue it again accordingly.
 * Return 0, or an error that may be temporary.
 */
static int collect_result(struct live_job *j)
{
	struct job_info result = j->record.info;
	int fd = job_spool_open(j->table->spool_fd, result.id, JOB_FILE_OUTPUT, O_RDONLY);
	struct stat st = { .st_size = 0 };
	int open_error = fd < 0 ? fd : fd_stat(fd, &st);
	int r = open_error < 0 ? open_error : job_spool_read_result(fd, &result);
	/*
	 * A file without a state shows that the command has not started, unless the file is
	 * damaged. Its head is allocated before a runner starts, so a short or missing file is
	 * normal only while the job is recorded as queued.
	 */
	bool has_whole_head = st.st_size >= JOB_OUTPUT_HEAD_BYTES;
	bool has_no_state = r == -ENODATA || r == -ENOENT; /* the file is blank or missing */
	bool is_corrupt = r == -EBADMSG;
	bool is_unstarted = has_no_state && (has_whole_head || result.state == CALL_JOB_QUEUED);

	fd_release(fd);
	if (r < 0 && !has_no_state && !is_corrupt)
		return r; /* the file cannot be read now */
	if (r == 0 && job_state_is_final(result.state)) {
		j->record.info = result;
		job_finish(j, JOB_REPORT_AT_ONCE); /* the runner has made the result durable */
	} else if (r == 0 && is_queued_after_loss(j)) {
		/* The file still says "running", from a lost runner that was already handled. */
		return queue_rerun(j);
	} else if (is_unstarted) {
		handle_unstarted(j);
	} else { /* the command may have started, but there is no result */
		j->record.info.started_ms = result.started_ms;
		handle_lost_result(j);
	}
	return 0;
}

/*
 * Collect the result if the runner has exited. The first call that sees the exit also closes the
 * events FIFO; later calls only try again to read the result.
 */
static void check_runner(struct live_job *j)
{
	struct job_table *t = j->table;
	int r;

	if (j->events_fd >= 0) { /* its exit has not been seen yet */
		if (!job_runner_has_exited(j->events_fd))
			return;
		loop_poll_free(j->poll);
		j->poll = NULL;
		fd_release(j->events_fd);
		j->events_fd = -1;
		if (!j->is_executor_call) /* the executor counts its own calls */
			t->runner_count--;
		if (j->pid != 0) /* an adopted runner is not a child of this process */
			(void)waitpid(j->pid, NULL, 0); /* it has already closed its descriptors */
	}
	r = collect_result(j);
	if (r < 0) {
		job_store_warn(t, "cannot read the result of a job", r);
		job_table_wake(t, loop_now_ms(t->config.loop) + JOB_RETRY_MS);
	}
}

static void on_events(void *arg, unsigned events)
{
	struct live_job *j = arg;

	(void)events;
	check_runner(j);
	job_table_wake(j->table, JOB_WAKE_NOW);
}

/* The runner writes to its events FIFO after new output, and closes it when the job has ended. */
void job_run_watch(struct live_job *j, int events_fd, const char *event)
{
	struct job_table *t = j->table;
	struct job_info *info = &j->record.info;

	j->events_fd = events_fd;
	j->start_error = 0;
	j->poll = loop_poll_new(t->config.loop, events_fd, on_events, j);
	if (j->poll != NULL) /* otherwise job_run_advance checks the runner periodically */
		loop_poll_set(j->poll, LOOP_READABLE);
	j->phase = JOB_PHASE_RUNNING;
	if (!j->is_executor_call) /* the executor counts and logs its own calls */
		t->runner_count++;
	if (info->state != CALL_JOB_RUNNING) {
		info->state = CALL_JOB_RUNNING;
		info->started_ms = clock_wall_ms();
		j->is_dirty = true;
	}
	job_table_wake(t, JOB_WAKE_NOW);
	if (!j->is_executor_call)
		DAEMON_LOG(t->config.log, INFO, "job", event, "id", info->id, "method",
			   info->method);
}

/*
 * What happens to a job of an earlier server depends on its runner:
 *
 * - If the runner is gone, its output file says whether the job has ended or must be queued.
 * - If the runner is alive, this server adopts it.
 * - If the files cannot be read, the job enters JOB_PHASE_RECOVERING, and is tried again.
 */
void job_run_recover(struct live_job *j)
{
	struct job_table *t = j->table;
	int r;

	if (j->record.is_direct) { /* it has no runner, so it has ended with its server */
		abandon_direct(j, "the server crashed");
		return;
	}
	r = job_runner_adopt(t->spool_fd, j->record.info.id);
	/* -ESRCH: no runner is alive, so the output file tells what has happened. */
	if (r == -ESRCH && collect_result(j) == 0) {
		/*
		 * Unless it has ended, the job must wait for a sync, like a new job, because the
		 * previous server may not have synced its record.
		 */
		if (j->phase != JOB_PHASE_ENDING)
			j->phase = JOB_PHASE_ACCEPTING;
		job_table_wake(t, JOB_WAKE_NOW);
		return;
	}
	/* The job is running, or may be, so it counts against its method's concurrency. */
	if (j->turn == NULL)
		j->turn = turn_adopt(executor_turns(t->config.executor), j->record.info.method);
	if (r >= 0) { /* r is the events FIFO of a live runner */
		job_run_watch(j, r, "adopted");
		/* Repeat a recorded cancellation, and drop it if it cannot be delivered. */
		if (j->record.is_canceled &&
		    job_runner_ask(t->spool_fd, j->record.info.id, JOB_RUNNER_CANCEL) < 0)
			j->record.is_canceled = false;
		return;
	}
	/* Its FIFO or its output file could not be read, so try again later. */
	job_store_warn(t, "cannot recover a job", r == -ESRCH ? -EIO : r);
	j->phase = JOB_PHASE_RECOVERING;
	job_table_wake(t, loop_now_ms(t->config.loop) + JOB_RETRY_MS);
}

/* --- Starting a runner. */

/* Start the runner of a job. Return the read end of its events FIFO, or a negative errno. */
static int spawn(struct live_job *j, const struct method *m, const struct stored_job *stored,
		 struct arena *a)
{
	const struct job_table *t = j->table;
	char **argv = method_argv(m, stored->arguments, stored->count, a);
	struct job_runner_config config = { .rpc = t->rpc,
					    .spool_fd = t->spool_fd,
					    .id = stored->info.id,
					    .has_input = stored->input_bytes > 0,
					    .timeout_ms = stored->timeout_ms,
					    .skips_sync = m->skips_sync,
					    .output_max = t->config.limits.output_max,
					    .argv = launch_argv(t->rpc, m, argv, a) };
	struct launch_call call = { .method = m->name,
				    .caller = j->caller.name,
				    .key = j->record.info.key,
				    .event = j->record.info.event };

	if (!method_has_program(m))
		return -ENOENT;
	/* The shorter of the method's and the job's timeouts applies; 0 means none. */
	if (m->timeout_ms > 0 && (stored->timeout_ms == 0 || m->timeout_ms < stored->timeout_ms))
		config.timeout_ms = m->timeout_ms;
	call.due_ms = config.timeout_ms == 0 ? 0 : clock_now_ms() + config.timeout_ms;
	config.variables = launch_variables(m, launch_call_variables(&call, a), a);
	return job_runner_start(&config, &j->pid);
}

/*
 * Return whether a queued job may start, and refuse it otherwise. It is authorized again, because
 * the configuration may have changed while it was queued.
 */
static bool is_admitted(struct live_job *j, const struct method *m, const struct stored_job *stored)
{
	const struct call_start start = start_of(stored);
	struct call_refused why;
	struct err reason;

	if (!admit_call(m, &start, &j->caller, &why, &reason)) {
		refuse(j, why.why, why.text);
		return false;
	}
	/* An earlier attempt has run, and the method is no longer idempotent. */
	if (j->record.info.started_ms != 0 && !m->is_idempotent) {
		refuse(j, CALL_KEY_CRASHED, SPAN_LITERAL(""));
		return false;
	}
	if (job_spool_size(j->table->spool_fd, stored->info.id, JOB_FILE_INPUT) !=
	    stored->input_bytes) {
		refuse(j, CALL_NOT_RUNNABLE, SPAN_LITERAL("its stored input is damaged"));
		return false;
	}
	return true;
}

static bool is_temporary(int error)
{
	return error == -EMFILE || error == -ENFILE || error == -EAGAIN || error == -ENOMEM ||
	       error == -ENOSPC || error == -EDQUOT;
}

/*
 * Start the runner of a queued job, with the arguments from the database. After a temporary
 * shortage the job is retried later; any other failure refuses it.
 */
static void start_runner(struct live_job *j, const struct method *m)
{
	struct job_table *t = j->table;
	struct job_row row = { 0 };
	struct arena a = ARENA_INIT;
	struct stored_job record;
	struct err err;
	int r = job_store_read(t, j->record.info.id, &row, &record);

	if (r == 0 && is_admitted(j, m, &record)) { /* which refuses the job otherwise */
		r = spawn(j, m, &record, &a);
		if (r >= 0) /* r is the runner's events FIFO */
			job_run_watch(j, r, "started");
	}
	if (is_temporary(r)) {
		job_store_warn(t, "cannot start jobs for now", r);
		if (r == -ENOSPC) /* delete old output, so that the retry has space */
			(void)job_store_make_room(t, 0, j->record.info.caller);
		j->start_error = r;
		j->retry_at_ms = loop_now_ms(t->config.loop) + JOB_RETRY_MS;
		job_table_wake(t, j->retry_at_ms);
	} else if (r < 0) {
		(void)err_set_errno(&err, r);
		refuse(j, CALL_NOT_RUNNABLE, span_str(err.text));
	}
	arena_release(&a);
	buf_release(&row.bytes);
}

static void on_turn(void *arg)
{
	job_table_wake(arg, JOB_WAKE_NOW);
}

/*
 * Return whether the limit on running jobs lets a job start. If no job of its method is running,
 * the limit is twice running_max, so that other methods cannot starve that method.
 */
static bool has_slot(const struct live_job *j)
{
	const struct job_table *t = j->table;

	if (t->runner_count < t->config.limits.running_max)
		return true;
	if (t->runner_count >= 2 * t->config.limits.running_max)
		return false;
	for (const struct live_job *other = t->jobs; other != NULL; other = other->next)
		if (other->events_fd >= 0 && !other->is_executor_call &&
		    strcmp(other->record.info.method, j->record.info.method) == 0)
			return false;
	return true;
}

void job_run_explain_wait(const struct live_job *j, struct job_info *info)
{
	struct err why = { .text = "" };

	if (j->phase != JOB_PHASE_WAITING)
		return;
	if (j->table->is_draining)
		(void)err_set(&why, 0, "waiting for the server to restart");
	else if (j->turn != NULL && !turn_is_granted(j->turn))
		(void)err_set(&why, 0, "waiting for earlier calls of its method (see concurrency)");
	else if (!has_slot(j))
		(void)err_set(&why, 0, "waiting for other jobs to end (see slots)");
	else if (j->give_up_at_ms != 0)
		(void)err_set(&why, 0, "waiting for its missing program");
	else if (j->start_error < 0)
		(void)err_wrap(&why, err_set_errno(&why, j->start_error), "cannot start for now");
	(void)snprintf(info->reason, sizeof(info->reason), "%.*s", JOB_REASON_BYTES - 1, why.text);
}

/*
 * Return whether the job's program is missing, and the job should try again later. A deployment may
 * be replacing the program, so the job waits for up to PROGRAM_WAIT_MS.
 */
static bool awaits_program(struct live_job *j)
{
	struct job_table *t = j->table;
	const struct method *m = method_of(j);
	uint64_t now_ms = loop_now_ms(t->config.loop);

	if (m == NULL || method_has_program(m)) {
		j->give_up_at_ms = 0;
		return false;
	}
	if (j->give_up_at_ms == 0) {
		j->give_up_at_ms = now_ms + PROGRAM_WAIT_MS;
		DAEMON_LOG(t->config.log, WARNING, "job", "waiting for a missing program", "id",
			   j->record.info.id, "method", m->name);
	}
	if (now_ms >= j->give_up_at_ms)
		return false; /* let the start fail */
	j->retry_at_ms = now_ms + JOB_RETRY_MS;
	job_table_wake(t, j->retry_at_ms);
	return true;
}

/*
 * Start a queued job once it has a "turn", a permit under its method's concurrency limit, and a
 * "slot" under the limit on running jobs.
 */
static void advance_waiting(struct live_job *j)
{
	struct job_table *t = j->table;
	const struct method *m;

	if (t->is_draining) { /* the job stays in the database, and must not hold up calls */
		turn_free(j->turn);
		j->turn = NULL;
		return;
	}
	if (j->turn == NULL) {
		m = method_of(j);
		if (m == NULL) { /* it is no longer configured */
			refuse(j, CALL_NO_METHOD, SPAN_LITERAL(""));
			return;
		}
		j->turn = turn_new(executor_turns(t->config.executor), m, on_turn, t);
	}
	if (j->retry_at_ms > loop_now_ms(t->config.loop))
		job_table_wake(t, j->retry_at_ms);
	else if (turn_is_granted(j->turn) && has_slot(j) && !awaits_program(j))
		start_runner(j, method_of(j));
}

/* Return whether a direct job has been passed to the executor, but has not started yet. */
static bool is_waiting_in_executor(const struct live_job *j)
{
	return j->command != NULL &&
	       (j->record.info.state == CALL_JOB_QUEUED || j->awaits_start_sync);
}

/*
 * Check whether the credential of the job's caller is still valid, as after a reload. If not, keep
 * the command from starting. A command that has already started continues, with a warning.
 */
static void check_credential(struct live_job *j)
{
	const struct job_table_config *config = &j->table->config;
	const struct job_info *info = &j->record.info;

	j->is_credential_checked = true;
	j->is_revoked = !config->accepts_caller(config->arg, &j->caller, info->method);
	if (!j->is_revoked)
		return;
	if (j->phase != JOB_PHASE_RUNNING)
		return; /* job_run_advance refuses a waiting job */
	/* If the job has a runner, tell it not to start the command, in case it has not yet. */
	if (j->events_fd >= 0 &&
	    job_runner_ask(j->table->spool_fd, info->id, JOB_RUNNER_WITHDRAW) < 0) {
		j->is_credential_checked = false; /* try again */
		job_table_wake(j->table, loop_now_ms(config->loop) + JOB_RETRY_MS);
	}
	/* A direct job counts as running while it is still in the executor's queue. */
	if (is_waiting_in_executor(j))
		command_stop(j->command);
	else
		DAEMON_LOG(config->log, WARNING, "job", "still running with a withdrawn credential",
			   "id", info->id, "caller", info->caller, "method", info->method);
}

/*
 * Take each step that the job's phase allows. A step can change the phase, and so enable the next.
 */
void job_run_advance(struct live_job *j)
{
	struct job_table *t = j->table;

	if (j->phase == JOB_PHASE_RECOVERING)
		job_run_recover(j);
	if (!j->is_credential_checked && j->phase != JOB_PHASE_RECOVERING)
		check_credential(j);
	/* Check a runner periodically if the loop cannot watch it, or its result was unreadable. */
	if (j->phase == JOB_PHASE_RUNNING && !j->record.is_direct && j->poll == NULL) {
		job_table_wake(t, loop_now_ms(t->config.loop) + JOB_RETRY_MS);
		check_runner(j);
	}
	/* The command of a direct job has exited, and the file systems are being flushed. */
	if (j->phase == JOB_PHASE_RUNNING && j->has_exited)
		await_flush(j);
	/* A direct job that had to wait may start once its state "running" is durable. */
	if (j->awaits_start_sync && j->command != NULL && job_await_sync(j)) {
		j->awaits_start_sync = false;
		command_retry(j->command);
	}
	if (j->phase != JOB_PHASE_WAITING)
		return;
	/* The job is waiting to start: cancel it, refuse it, or try to start it. */
	if (j->record.is_canceled) {
		j->record.info.state = CALL_JOB_CANCELED;
		if (j->record.is_direct) /* it was recorded as started when it was submitted */
			j->record.info.started_ms = 0;
		job_finish(j, JOB_REPORT_AFTER_SYNC);
	} else if (j->is_revoked) {
		refuse(j, CALL_DENIED, SPAN_LITERAL(CALLER_WITHDRAWN));
	} else if (j->record.is_direct) {
		start_direct(j);
	} else if (!j->record.is_keyed_call) { /* the executor starts a keyed call */
		advance_waiting(j);
	}
}
