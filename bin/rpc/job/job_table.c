/*
 * Submits, finds, cancels and reruns the jobs of a server, and advances them through their states.
 *
 * See job_private.h for the division of the work.
 *
 * A "keyed call" is the job that records a connected client's call with an idempotency key. The
 * executor (exec/executor.h) queues and starts keyed calls and direct jobs; this table starts all
 * others. A job's stored_bytes is the size of its record in the database, and is 0 until the first
 * write.
 */
#include "bin/rpc/job/job_table.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/exit.h"
#include "base/mem.h"
#include "codec/hash/sha256.h"
#include "codec/hex.h"
#include "collections/list.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/random.h"
#include "process/tool_path.h"
#include "bin/rpc/job/job_private.h"
#include "bin/rpc/job/job_runner.h"
#include "bin/rpc/job/job_spool.h"
#include "bin/rpc/link/refusal.h"
#include "bin/rpc/method/admit.h"

#include "base/banned.h"

enum {
	JOBS_MAX = 1000000, /* bounds the time to open the database */
	QUEUE_SHARES = 16, /* see has_queue_room */
	LOCK_RETRY_MS = 200
};

static const char *const outcome_names[JOB_OUTCOMES] = { "ok",       "failed",  "timeout",
							 "canceled", "refused", "unknown" };

/* --- Jobs in memory. */

struct live_job *job_new(struct job_table *t, const struct stored_job *record)
{
	struct live_job *j = mem_alloc(sizeof(*j));
	struct caller *c = &j->caller;

	*j = (struct live_job){ .prev_next = t->jobs_end,
				.table = t,
				.phase = JOB_PHASE_ACCEPTING,
				.record = *record,
				.events_fd = -1 };
	j->record.arguments = SPAN_LITERAL("");
	/* Rebuild the caller from the record, for a job that has been loaded from the database. */
	*c = (struct caller){ .kind = record->caller_kind,
			      .uid = record->uid,
			      .is_rerun = record->rerun_id != 0 };
	memcpy(c->name, record->info.caller, sizeof(c->name));
	memcpy(c->credential, record->credential, sizeof(c->credential));
	/* A local user's privileges follow from the user that runs this server now. */
	c->is_admin = c->kind == CALLER_USER && (c->uid == 0 || c->uid == geteuid());
	c->is_trusted = c->kind == CALLER_USER ? c->is_admin : record->is_trusted;
	*t->jobs_end = j;
	t->jobs_end = &j->next;
	t->spool_bytes += record->input_bytes;
	return j;
}

void job_free(struct live_job *j)
{
	if (j->next == NULL)
		j->table->jobs_end = j->prev_next;
	LIST_UNLINK(j);
	loop_poll_free(j->poll);
	fd_release(j->events_fd);
	job_flush_leave(j);
	flush_baseline_release(&j->baseline);
	buf_release(&j->arguments);
	buf_release(&j->input);
	mem_free(j);
}

struct live_job *job_find_live(const struct job_table *t, const char *id)
{
	struct live_job *j = t->jobs;

	while (j != NULL && strcmp(j->record.info.id, id) != 0)
		j = j->next;
	return j;
}

void job_describe(const struct live_job *j, struct job_info *out)
{
	*out = j->record.info;
	if (j->is_end_visible)
		return;
	if (job_state_is_final(out->state))
		out->state = out->started_ms == 0 ? CALL_JOB_QUEUED : CALL_JOB_RUNNING;
	out->ended_ms = out->output_bytes = out->dropped_bytes = 0;
	out->reason[0] = '\0';
}

static enum job_outcome outcome_of(const struct job_info *info)
{
	if (info->state == CALL_JOB_EXITED && info->end.is_late)
		return JOB_OUTCOME_TIMEOUT;
	if (info->state == CALL_JOB_EXITED)
		return info->end.code == 0 && !info->end.is_flooded ? JOB_OUTCOME_OK
								    : JOB_OUTCOME_FAILED;
	if (info->state == CALL_JOB_CANCELED)
		return JOB_OUTCOME_CANCELED;
	return info->state == CALL_JOB_REFUSED ? JOB_OUTCOME_REFUSED : JOB_OUTCOME_UNKNOWN;
}

/*
 * Log the end of a job: with the reason if it was refused or lost, and otherwise with its status.
 */
static void log_end(const struct job_table *t, const struct job_info *info)
{
	enum job_outcome outcome = outcome_of(info);
	char status[NUM_TEXT_BYTES] = "", duration[NUM_TEXT_BYTES] = "";
	char dropped[NUM_TEXT_BYTES] = "";
	uint64_t duration_ms = 0;
	struct err reason;

	if (outcome >= JOB_OUTCOME_REFUSED) { /* REFUSED, or UNKNOWN, which follows it */
		if (outcome == JOB_OUTCOME_REFUSED)
			call_explain_refusal(
				&(struct call_refused){ .why = info->refusal,
							.text = span_str(info->reason) },
				&reason);
		DAEMON_LOG(t->config.log, WARNING, "job", "finished", "id", info->id, "caller",
			   info->caller, "method", info->method, "outcome", outcome_names[outcome],
			   "reason", outcome == JOB_OUTCOME_REFUSED ? reason.text : info->reason);
		return;
	}
	(void)num_put(info->end.code, status);
	if (info->started_ms > 0 && info->started_ms < info->ended_ms)
		duration_ms = info->ended_ms - info->started_ms;
	(void)num_put(duration_ms, duration);
	(void)num_put(info->dropped_bytes, dropped);
	/* A NULL key ends the fields, so dropped_bytes appears only if output was dropped. */
	DAEMON_LOG(t->config.log, INFO, "job", "finished", "id", info->id, "caller", info->caller,
		   "method", info->method, "outcome", outcome_names[outcome], "status", status,
		   "duration_ms", duration, info->dropped_bytes > 0 ? "dropped_bytes" : NULL,
		   dropped);
}

static void publish_end(struct live_job *j)
{
	j->is_end_visible = true;
	job_watch_settle_all(j);
}

void job_finish(struct live_job *j, bool reports_at_once)
{
	struct job_table *t = j->table;
	struct job_info *info = &j->record.info;

	if (info->ended_ms == 0)
		info->ended_ms = clock_wall_ms();
	/* A lost runner has reported no sizes, so take them from its output file. */
	if (info->output_bytes == 0 && info->dropped_bytes == 0 && !j->record.is_direct)
		job_spool_read_progress(t->spool_fd, info);
	if (!j->is_executor_call) /* the executor counts its own calls */
		t->outcomes[outcome_of(info)]++;
	/*
	 * Do not log what the executor logs itself: a keyed call to this process, or a direct job
	 * that was passed to the executor (it has a command, or the flush that follows one).
	 */
	if (j->command == NULL && !j->has_exited && !j->is_executor_call)
		log_end(t, info);
	j->command = NULL;
	turn_free(j->turn);
	j->turn = NULL;
	j->phase = JOB_PHASE_ENDING;
	j->is_dirty = j->stored_bytes > 0; /* a job that was never stored needs no final record */
	if (reports_at_once)
		publish_end(j);
	job_table_wake(t, JOB_WAKE_NOW);
}

void job_reject(struct live_job *j, int error)
{
	struct err err;

	job_store_warn(j->table, "cannot store a job", error);
	(void)err_wrap(&err, err_set_errno(&err, error), "cannot store the job");
	job_info_set_refusal(&j->record.info, CALL_BUSY, err.text);
	job_finish(j, JOB_REPORT_AT_ONCE);
}

/* --- The pass. */

void job_table_wake(struct job_table *t, uint64_t at_ms)
{
	uint64_t now_ms = loop_now_ms(t->config.loop);

	if (at_ms < now_ms)
		at_ms = now_ms;
	if (at_ms > t->due_ms) /* if equal, the loop may have deferred the timer */
		return;
	t->due_ms = at_ms;
	loop_timer_set(t->timer, at_ms);
}

static void save(struct live_job *j)
{
	struct job_table *t = j->table;
	int r = j->is_dirty ? job_store_save(j) : 0;

	if (r == 0 || r == -EAGAIN)
		return; /* the end of the checkpoint starts another pass */
	if (j->awaits_acceptance && j->phase == JOB_PHASE_ACCEPTING) {
		job_reject(j, r);
		return;
	}
	job_store_warn(t, "cannot write to the database", r);
	job_table_wake(t, loop_now_ms(t->config.loop) + JOB_RETRY_MS);
}

bool job_await_sync(struct live_job *j)
{
	struct job_table *t = j->table;

	if (!j->is_dirty && j->write_number > t->awaited_write)
		t->awaited_write = j->write_number;
	return !j->is_dirty && j->write_number <= t->durable_write;
}

static void accept_job(struct live_job *j)
{
	const struct job_info *info = &j->record.info;

	if (j->awaits_acceptance)
		j->table->has_warned = false;
	if (j->awaits_acceptance && !j->record.is_direct && !j->is_executor_call) {
		DAEMON_LOG(j->table->config.log, INFO, "job", "accepted", "id", info->id, "caller",
			   info->caller, "method", info->method);
		buf_release(&j->arguments);
		j->record.arguments = SPAN_LITERAL("");
	}
	j->awaits_acceptance = false;
	j->phase = JOB_PHASE_WAITING;
}

/*
 * Return whether a job's final record must be durable before the job is freed. The reported result
 * of an accepted direct job is not worth a sync of its own: losing it only makes it unknown.
 */
static bool needs_durable_end(const struct live_job *j)
{
	return !(j->record.is_direct && j->is_end_visible && !j->awaits_acceptance);
}

/*
 * Return whether a new job must wait for an earlier job of its method, whose input is still being
 * written. Jobs run in the order in which their records are first written.
 */
static bool awaits_earlier_input(const struct live_job *j)
{
	if (j->phase != JOB_PHASE_ACCEPTING || j->stored_bytes > 0)
		return false; /* it is not new */
	if (j->is_executor_call)
		return false; /* the executor has queued it already */
	for (const struct live_job *other = j->table->jobs; other != j; other = other->next)
		if (other->phase == JOB_PHASE_INPUT &&
		    strcmp(other->record.info.method, j->record.info.method) == 0)
			return true;
	return false;
}

/*
 * Take every step that has become possible for a job: write its record, accept it, run it, and free
 * it once its end has been stored.
 */
static void advance_job(struct live_job *j)
{
	bool keeps_input;

	if (j->phase == JOB_PHASE_INPUT)
		return; /* another thread is still writing its input */
	if (awaits_earlier_input(j))
		return;
	save(j);
	if (j->phase == JOB_PHASE_ACCEPTING && job_await_sync(j))
		accept_job(j);
	/* Have a cancellation synced, so that no later server runs the job. */
	if (j->record.is_canceled)
		(void)job_await_sync(j);
	job_run_advance(j);
	save(j); /* that step may have changed the record */
	if (j->phase != JOB_PHASE_ENDING || j->is_dirty)
		return; /* it has not ended, or its final record has not been written */
	if (needs_durable_end(j) && !job_await_sync(j))
		return; /* that record is not durable yet */
	publish_end(j);
	/* Keep the input of an accepted job that has not succeeded, for `rpc rerun`. */
	keeps_input = j->record.input_bytes > 0 && !j->awaits_acceptance &&
		      outcome_of(&j->record.info) != JOB_OUTCOME_OK;
	job_store_retire(j, keeps_input);
	job_free(j);
}

static bool has_direct_job(const struct job_table *t)
{
	for (const struct live_job *j = t->jobs; j != NULL; j = j->next)
		if (j->record.is_direct && j->phase != JOB_PHASE_ENDING)
			return true;
	return false;
}

static void retry_lock(struct job_table *t)
{
	struct err err;
	int r = job_store_open(t, t->config.is_required, &err);

	if (r == -EBUSY)
		job_table_wake(t, loop_now_ms(t->config.loop) + LOCK_RETRY_MS);
	else if (r < 0 && r != -ENOENT)
		DAEMON_LOG(t->config.log, ERROR, "job", "unavailable", "reason", err.text, "hint",
			   err.hint);
}

void job_table_advance(void *table)
{
	struct job_table *t = table;
	loop_fn *on_idle = t->on_idle;
	bool has_unanswered_submitter;

	t->due_ms = UINT64_MAX;
	loop_timer_set(t->timer, UINT64_MAX);
	if (t->is_locked_out && !t->is_draining) /* another server had the state directory */
		retry_lock(t);
	for (struct live_job *next, *j = t->jobs; j != NULL; j = next) {
		next = j->next;
		advance_job(j);
	}
	job_flush_advance(t);
	job_store_advance(t);
	has_unanswered_submitter = job_watch_advance_all(t);
	/* A drain is complete when every submitter has an answer and every direct job has ended. */
	if (on_idle != NULL && !has_unanswered_submitter && !has_direct_job(t)) {
		t->on_idle = NULL;
		on_idle(t->idle_arg);
	}
}

/* --- Finding jobs. */

/* Copy text, and terminate it. Return false if it does not fit, or contains a NUL. */
static bool copy_text(char *out, size_t size, struct span text)
{
	out[0] = '\0';
	if (text.len == 0)
		return true;
	if (text.len >= size || memchr(text.data, '\0', text.len) != NULL)
		return false;
	memcpy(out, text.data, text.len);
	out[text.len] = '\0';
	return true;
}

/*
 * Update a record from the database with the job's current state, as callers may see it. The
 * record's arguments become invalid.
 */
static void refresh_record(struct job_table *t, struct stored_job *out)
{
	const struct live_job *j = job_find_live(t, out->info.id);
	struct job_info *info = &out->info;

	if (j != NULL) { /* the job in memory is more recent than its record */
		*out = j->record;
		job_describe(j, info);
		if (!job_state_is_final(info->state) && !out->is_direct)
			job_spool_read_progress(t->spool_fd, info);
		if (info->state == CALL_JOB_QUEUED)
			job_run_explain_wait(j, info);
	} else if (info->output_bytes > 0 &&
		   job_spool_size(t->spool_fd, info->id, JOB_FILE_OUTPUT) == 0) {
		/* The output of the ended job has been deleted since. */
		info->dropped_bytes += info->output_bytes;
		info->output_bytes = 0;
	}
	info->end.is_cut = info->end.is_cut || info->dropped_bytes > 0;
}

static bool is_visible(const struct job_table *t, const struct job_info *info,
		       const struct caller *caller)
{
	const struct method *m = methods_find(t->config.methods, span_str(info->method));

	return method_has_operator(m, caller) ||
	       (m != NULL && method_allows(m, caller) && strcmp(info->owner, caller->name) == 0);
}

/*
 * Read a job, and return its position in the database, -ENOENT if the caller has no such job, or
 * -EIO if its record cannot be read.
 */
static int64_t find_job(struct job_table *t, const struct caller *caller, struct span id,
			struct stored_job *out)
{
	char text[JOB_ID_BYTES + 1];
	struct job_row row = { 0 };
	int r = copy_text(text, sizeof(text), id) ? job_store_read(t, text, &row, out) : -ENOENT;

	buf_release(&row.bytes);
	if (r < 0)
		return r == -ENOENT ? -ENOENT : -EIO;
	if (!is_visible(t, &out->info, caller))
		return -ENOENT;
	refresh_record(t, out);
	return row.number;
}

/* Set *why for an error of find_job, and return false. */
static bool refuse_lookup(int64_t error, struct call_refused *why)
{
	if (error == -ENOENT)
		return refusal_set(why, CALL_NO_JOB, "");
	return refusal_set(why, CALL_NO_STORE, "the server cannot read the record of the job");
}

/* Set *why for an error of job_store_open, which t->refusal describes, and return false. */
static bool refuse_for_store(struct job_table *t, int error, struct call_refused *why)
{
	bool is_temporary = error == -EBUSY || error == -ENOSPC;

	return refusal_set_error(why, is_temporary ? CALL_BUSY : CALL_NO_STORE, &t->refusal);
}

bool job_table_is_available(struct job_table *t, struct call_refused *why)
{
	int r = t->is_draining && t->is_locked_out ? -EBUSY : job_store_open(t, false, &t->refusal);

	if (r == 0 || r == -ENOENT)
		return true;
	return refuse_for_store(t, r, why);
}

bool job_table_find(struct job_table *t, const struct caller *caller, struct span id,
		    struct job_info *out, struct call_refused *why)
{
	struct stored_job record;
	int64_t position = find_job(t, caller, id, &record);

	if (position < 0)
		return refuse_lookup(position, why);
	*out = record.info;
	return true;
}

/* Log the ID of the job at this position in the database, whose record is damaged. */
static void log_unreadable_job(struct job_table *t, int64_t position)
{
	struct job_row row = { 0 };
	char id[JOB_ID_BYTES + 1];

	if (job_db_run(t->db, &row, "SELECT seq, id FROM jobs WHERE seq = ?", "n", position) == 0 &&
	    copy_text(id, sizeof(id), buf_span(&row.bytes)))
		DAEMON_LOG(t->config.log, ERROR, "job", "cannot read the record", "id", id);
	buf_release(&row.bytes);
}

int job_table_list(struct job_table *t, const struct caller *caller, struct span after,
		   job_visit_fn *visit, void *arg)
{
	/* The query selects the jobs of all callers for an operator, and else only the caller's. */
	const char *next_row_sql =
		"SELECT seq, record FROM jobs WHERE seq < ? AND (? OR caller = ?) "
		"ORDER BY seq DESC";
	struct stored_job record;
	/* row.number is the seq before which the listing continues, or find_job's error. */
	struct job_row row = { .number = after.len > 0 ? find_job(t, caller, after, &record)
						       : INT64_MAX };
	bool operates_a_method = caller->is_admin;
	bool has_unreadable_record = false;
	int r;

	if (row.number < 0)
		return (int)row.number;
	for (const struct method *m = t->config.methods->first; m != NULL; m = m->next)
		operates_a_method = operates_a_method || method_has_operator(m, caller);
	while ((r = job_db_run(t->db, &row, next_row_sql, "nnt", row.number,
			       (int64_t)operates_a_method, caller->name)) == 0) {
		if (job_store_decode(t, 0, &row, &record) < 0) {
			if (!has_unreadable_record) /* a request must not flood the log */
				log_unreadable_job(t, row.number);
			has_unreadable_record = true;
			continue;
		}
		if (!is_visible(t, &record.info, caller))
			continue;
		refresh_record(t, &record);
		if (!visit(arg, &record.info))
			break;
	}
	buf_release(&row.bytes);
	if (r < 0 && r != -ENOENT) { /* -ENOENT: there are no more rows */
		job_store_warn(t, "cannot read the database", r);
		return -EIO;
	}
	return has_unreadable_record ? -EIO : 0;
}

int job_table_cancel(struct job_table *t, const struct caller *caller, const char *id)
{
	struct live_job *j = job_find_live(t, id);
	int r = 0;

	if (j == NULL || j->is_end_visible)
		return 0; /* it has ended */
	if (j->command != NULL) /* a direct job, which the executor runs */
		command_stop(j->command);
	else if (j->events_fd >= 0) /* it has a runner */
		r = job_runner_ask(t->spool_fd, id, JOB_RUNNER_CANCEL);
	if (r < 0)
		return r;
	j->record.is_canceled = j->is_dirty = true;
	save(j);
	DAEMON_LOG(t->config.log, INFO, "job", "cancel requested", "id", id, "caller",
		   caller->name);
	job_table_wake(t, JOB_WAKE_NOW);
	return 0;
}

/* --- Submitting. */

static void retain_arguments(struct job_info *info, struct span arguments)
{
	info->arguments_bytes =
		arguments.len < JOB_ARGUMENTS_BYTES ? arguments.len : JOB_ARGUMENTS_BYTES;
	if (arguments.len > 0)
		memcpy(info->arguments, arguments.data, info->arguments_bytes);
	if (arguments.len > JOB_ARGUMENTS_BYTES)
		memset(info->arguments + JOB_ARGUMENTS_BYTES - 3, '.', 3);
}

/* Fill in a record except for its ID. Return false if the request exceeds a limit of the format. */
static bool build_record(const struct job_request *request, struct stored_job *stored)
{
	const struct call_start *start = request->start;
	struct sha256 hash = sha256_start();
	uint8_t sum[SHA256_BYTES];
	const char *owner = request->owner != NULL ? request->owner : request->caller->name;
	char number[NUM_TEXT_BYTES];

	*stored = (struct stored_job){ .info = { .state = CALL_JOB_QUEUED,
						 .submitted_ms = clock_wall_ms() },
				       .is_direct = request->is_direct,
				       .is_keyed_call = request->is_keyed_call,
				       .lacks_input = request->is_keyed_call || request->is_direct,
				       .caller_kind = request->caller->kind,
				       .uid = request->caller->uid,
				       .is_trusted = request->caller->is_trusted,
				       .rerun_id = request->rerun_id,
				       .input_hash = start->input_hash,
				       .timeout_ms = start->timeout_ms,
				       .count = start->count };
	if (stored->is_direct) { /* it usually starts at once, and its input is not stored */
		stored->info.state = CALL_JOB_RUNNING;
		stored->info.started_ms = stored->info.submitted_ms;
	} else {
		stored->input_bytes = request->input.len;
	}
	retain_arguments(&stored->info, start->arguments);
	memcpy(stored->credential, request->caller->credential, sizeof(stored->credential));
	/* The digest detects the reuse of a key with other arguments or input. */
	sha256_add(&hash, start->arguments);
	sha256_add(&hash, span_of(number, num_put(start->input_hash, number)));
	sha256_end(&hash, sum);
	memcpy(stored->digest, sum, sizeof(stored->digest));
	/* Copy the texts, each of which must fit its field, and check the remaining sizes. */
	return copy_text(stored->info.method, sizeof(stored->info.method),
			 span_str(request->method->name)) &&
	       copy_text(stored->info.caller, sizeof(stored->info.caller),
			 span_str(request->caller->name)) &&
	       copy_text(stored->info.owner, sizeof(stored->info.owner), span_str(owner)) &&
	       copy_text(stored->info.key, sizeof(stored->info.key), start->key) &&
	       copy_text(stored->info.delivery, sizeof(stored->info.delivery), request->delivery) &&
	       copy_text(stored->info.event, sizeof(stored->info.event), request->event) &&
	       start->arguments.len <= CALL_START_BYTES_MAX &&
	       request->input.len <= JOB_INPUT_BYTES_MAX;
}

/*
 * Return whether a status means that the command was killed, or does not know its own outcome. ssh
 * exits with 255 if it loses its connection.
 */
static bool is_inconclusive(int code)
{
	return code == EXIT_UNKNOWN || code == EXIT_LOST || code == UINT8_MAX ||
	       (code > 128 && code <= 128 + SIGRTMAX);
}

enum job_key_state job_key_state_of(const struct job_info *job)
{
	if (!job_state_is_final(job->state))
		return JOB_KEY_PENDING;
	if (job->state == CALL_JOB_CANCELED && job->reason[0] == '\0') /* by rpc cancel */
		return JOB_KEY_CANCELED;
	if (job->state != CALL_JOB_UNKNOWN && job->started_ms == 0)
		return JOB_KEY_UNUSED;
	if (job->state != CALL_JOB_EXITED || job->end.is_late || is_inconclusive(job->end.code))
		return JOB_KEY_IN_DOUBT;
	return outcome_of(job) == JOB_OUTCOME_OK ? JOB_KEY_SUCCEEDED : JOB_KEY_FAILED;
}

bool job_is_in_doubt(const struct stored_job *stored)
{
	enum job_key_state state = job_key_state_of(&stored->info);

	if (state != JOB_KEY_UNUSED && state != JOB_KEY_CANCELED)
		return state == JOB_KEY_IN_DOUBT;
	/* If a rerun has not started, the job that it was to repeat may have. */
	return stored->info.started_ms != 0 || stored->rerun_id != 0;
}

void job_refuse_key(struct job_table *t, const struct job_info *job, struct call_refused *why)
{
	bool is_definite = job->state == CALL_JOB_CANCELED && job->started_ms == 0;
	struct stored_job latest;

	/* A canceled rerun says nothing about the job that it was to repeat. */
	if (is_definite && job_find_key(t, job, &latest) == 0 && job_is_in_doubt(&latest))
		is_definite = false;
	(void)err_set(&t->refusal, 0, is_definite ? "job %s was canceled" : "%s", job->id);
	(void)refusal_set(why, is_definite ? CALL_KEY_FAILED : CALL_KEY_CRASHED, t->refusal.text);
}

/* Return whether two jobs have the same key, which is specific to a method and an owner. */
static bool has_same_key(const struct job_info *a, const struct job_info *b)
{
	return strcmp(a->key, b->key) == 0 && strcmp(a->method, b->method) == 0 &&
	       strcmp(a->owner, b->owner) == 0;
}

int job_find_key(struct job_table *t, const struct job_info *wanted, struct stored_job *out)
{
	const char *latest = "SELECT seq, record FROM jobs WHERE key = ? AND method = ? AND "
			     "caller = ? ORDER BY seq DESC";
	const struct live_job *unstored = NULL;
	struct job_row row = { 0 };
	int r = 0;

	if (wanted->key[0] == '\0')
		return -ENOENT;
	/* A job that has not been written yet is newer than any in the database. */
	for (const struct live_job *j = t->jobs; j != NULL; j = j->next)
		if (j->stored_bytes == 0 && has_same_key(&j->record.info, wanted))
			unstored = j;
	if (unstored != NULL) {
		*out = unstored->record;
	} else {
		r = job_db_run(t->db, &row, latest, "ttt", wanted->key, wanted->method,
			       wanted->owner);
		r = job_store_decode(t, r, &row, out);
	}
	if (r == 0)
		refresh_record(t, out);
	buf_release(&row.bytes);
	return r;
}

/* Return whether a job counts against queued_max. The executor limits its own calls. */
static bool is_queued(const struct live_job *j)
{
	return j->phase <= JOB_PHASE_WAITING && !j->is_executor_call;
}

static uint64_t count_queued(const struct job_table *t)
{
	uint64_t count = 0;

	for (const struct live_job *j = t->jobs; j != NULL; j = j->next)
		if (is_queued(j))
			count++;
	return count;
}

/*
 * Return whether one more job may be queued, and set *why if not.
 *
 * The queue normally holds queued_max jobs. So that one caller cannot shut out the others, it may
 * grow to twice that size, but not for a caller that already has 1.5 times queued_max jobs, or a
 * large share of queued_max for this method.
 *
 * A caller's queued input for one method may take up half of total_max.
 */
static bool has_queue_room(const struct job_table *t, const struct stored_job *stored,
			   struct call_refused *why)
{
	uint64_t queued_max = t->config.limits.queued_max, queued = count_queued(t);
	uint64_t caller_jobs = 0;
	uint64_t method_jobs = 0, input_bytes = 0; /* of this caller for this method */

	if (queued < queued_max && stored->input_bytes == 0)
		return true; /* neither limit below can apply */
	for (const struct live_job *j = t->jobs; j != NULL; j = j->next) {
		if (!is_queued(j) || strcmp(j->record.info.caller, stored->info.caller) != 0)
			continue;
		caller_jobs++;
		if (strcmp(j->record.info.method, stored->info.method) != 0)
			continue;
		method_jobs++;
		input_bytes += j->record.input_bytes;
	}
	if (queued >= queued_max) {
		bool is_overflow_full = queued >= 2 * queued_max;
		bool is_caller_over_limit = caller_jobs >= queued_max + queued_max / 2;
		bool has_method_used_share = method_jobs * QUEUE_SHARES >= queued_max;

		if (is_overflow_full || is_caller_over_limit || has_method_used_share)
			return refusal_set(why, CALL_BUSY,
					   "too many jobs are queued (see job-queue)");
	}
	/* The first job with input is exempt, however large that is. */
	if (input_bytes > 0 && stored->input_bytes > 0 &&
	    input_bytes + stored->input_bytes > t->config.limits.total_max / 2)
		return refusal_set(why, CALL_BUSY,
				   "the caller has too much queued input (see job-disk-max)");
	return true;
}

/*
 * Return whether a new job can be stored within the limits, and set *why if not. This may delete
 * the output of old jobs.
 */
static bool has_room(struct job_table *t, const struct job_request *request,
		     const struct stored_job *stored, struct call_refused *why)
{
	if (request->lacks_room)
		return refusal_set(why, CALL_BUSY, "");
	if (job_store_is_deleted(t))
		return refusal_set(why, CALL_NO_STORE,
				   "the state directory or its database has been deleted");
	if (t->needs_repair)
		return refusal_set(why, CALL_BUSY, "the server cannot sync its database");
	/* A keyed call waits in the executor's queue, which has its own limit. */
	if (!stored->is_keyed_call && !has_queue_room(t, stored, why))
		return false;
	if (t->record_count >= JOBS_MAX)
		return refusal_set(why, CALL_BUSY, "too many jobs are retained (see keep-for)");
	if (!job_store_make_room(t, stored->input_bytes + request->start->arguments.len,
				 stored->info.caller))
		return refusal_set(why, CALL_BUSY,
				   "the jobs use too much space (see job-disk-max)");
	return true;
}

static void write_input(void *arg)
{
	struct live_job *j = arg;

	j->input_error =
		job_spool_write_input(j->table->spool_fd, j->record.info.id, buf_span(&j->input));
}

static void on_input_written(void *arg)
{
	struct live_job *j = arg;

	buf_release(&j->input);
	j->phase = JOB_PHASE_ACCEPTING;
	if (j->input_error < 0)
		job_reject(j, j->input_error);
	job_table_wake(j->table, JOB_WAKE_NOW);
}

/* Give a new job an unused ID, add it to the table, and begin to write its input, if it has any. */
static struct live_job *add_job(struct job_table *t, const struct job_request *request,
				struct stored_job *stored)
{
	const struct caller admin = { .is_admin = true }; /* sees the jobs of all callers */
	uint8_t id[JOB_ID_BYTES / 2];
	struct stored_job other;
	struct live_job *j;

	do {
		random_fill(id, sizeof(id));
		hex_encode(span_of(id, sizeof(id)), stored->info.id);
	} while (job_find_live(t, stored->info.id) != NULL ||
		 find_job(t, &admin, span_str(stored->info.id), &other) >= 0);
	j = job_new(t, stored);
	j->caller = *request->caller;
	j->awaits_acceptance = j->is_dirty = true;
	j->is_executor_call = stored->is_keyed_call;
	buf_init(&j->arguments, CALL_START_BYTES_MAX);
	buf_add(&j->arguments, request->start->arguments);
	j->record.arguments = buf_span(&j->arguments);
	buf_init(&j->input, JOB_INPUT_BYTES_MAX);
	buf_add(&j->input, request->input);
	/* Another thread writes the input to a file, before the job's record is stored. */
	if (stored->input_bytes > 0) {
		j->phase = JOB_PHASE_INPUT;
		loop_work(t->config.loop, write_input, on_input_written, j);
	}
	return j;
}

/*
 * Authorize a request, fill in its record, and open the state directory, which is created if
 * necessary. Return false and set *why if a step fails.
 */
static bool is_admitted(struct job_table *t, const struct job_request *request,
			struct stored_job *record, struct call_refused *why)
{
	const struct call_start *start = request->start;
	const bool may_create = true;
	int r;

	if (t->is_draining)
		return refusal_set(why, CALL_LEAVING, "");
	if (!admit_call(request->method, start, request->caller, why, &t->refusal))
		return false;
	if (t->config.limits.input_max > 0 && request->input.len > t->config.limits.input_max)
		return refusal_set(why, CALL_BAD, "the input exceeds the server's max-in");
	if (!build_record(request, record))
		return refusal_set(why, CALL_BAD,
				   "the key, the arguments or the input is too long");
	r = job_store_open(t, may_create, &t->refusal);
	if (r == 0)
		return true;
	if (!t->has_warned)
		DAEMON_LOG(t->config.log, ERROR, "job", "unavailable", "reason", t->refusal.text,
			   "hint", t->refusal.hint);
	t->has_warned = true;
	job_table_wake(t, JOB_WAKE_NOW); /* to retry a lock that another server holds */
	return refuse_for_store(t, r, why);
}

static bool may_rerun(const struct job_info *info, struct call_refused *why)
{
	if (!job_state_is_final(info->state))
		return refusal_set(why, CALL_DENIED, "the job or its rerun has not ended");
	return outcome_of(info) != JOB_OUTCOME_OK ||
	       refusal_set(why, CALL_DENIED, "the job or its rerun has succeeded");
}

/* Return whether a request runs its command, given the state of its key. */
static bool is_key_free(enum job_key_state state, const struct job_request *request)
{
	const struct call_start *start = request->start;

	if (state == JOB_KEY_UNUSED)
		return true; /* the earlier job has ended without starting, and will never run */
	if (start->is_key_generated)
		return false;
	if (state == JOB_KEY_FAILED)
		return !start->is_repeated && !request->is_webhook;
	return state == JOB_KEY_IN_DOUBT && request->method->is_idempotent;
}

/*
 * Return whether a duplicate is answered with the earlier job even if its outcome is unknown. That
 * holds for automatic retries of a submission, but not for a call, which needs a result.
 */
static bool accepts_job_in_doubt(const struct job_request *request, const struct call_start *start)
{
	if (request->is_keyed_call)
		return false;
	return request->is_webhook || start->is_repeated;
}

/*
 * Decide what happens to a request whose key belongs to an earlier job. There are three outcomes:
 *
 * - It is refused: return false, and set *why.
 * - It gets the earlier job instead of a new one: return true, and set *is_duplicate.
 * - It runs its command as a new job: return true, and clear *is_duplicate.
 *
 * A job is "in doubt" if it has ended, but only an operator can tell whether it took effect.
 */
static bool check_key(struct job_table *t, const struct job_request *request,
		      const struct stored_job *earlier, const struct stored_job *record,
		      bool *is_duplicate, struct call_refused *why)
{
	const struct call_start *start = request->start;
	const struct live_job *live = job_find_live(t, earlier->info.id);
	enum job_key_state state = job_key_state_of(&earlier->info);

	/*
	 * If `earlier` is a rerun that never started, the job that it was to repeat may still be in
	 * doubt.
	 */
	if (state == JOB_KEY_UNUSED && job_is_in_doubt(earlier))
		state = JOB_KEY_IN_DOUBT;
	/*
	 * A job that has lost its runner appears to be running until that loss is durable. A
	 * request that may repeat it must not wait for it, because it will never have a result.
	 */
	if (live != NULL && live->record.info.state == CALL_JOB_UNKNOWN &&
	    is_key_free(JOB_KEY_IN_DOUBT, request))
		state = JOB_KEY_IN_DOUBT;
	*is_duplicate = !is_key_free(state, request);
	if (state == JOB_KEY_UNUSED)
		return true; /* the earlier job never started */
	if (!request->ignores_changes &&
	    memcmp(earlier->digest, record->digest, sizeof(record->digest)) != 0)
		return refusal_set(why, CALL_KEY_REUSED, ""); /* other arguments or input */
	if (request->rerun_id != 0) { /* `rpc rerun` */
		/* It is a duplicate only if this very request was sent again after a lost reply. */
		*is_duplicate = earlier->rerun_id == request->rerun_id;
		return *is_duplicate || may_rerun(&earlier->info, why);
	}
	/* `delivery` is the ID that the sender of a webhook has given to its request. */
	if (strcmp(earlier->info.delivery, record->info.delivery) != 0)
		return refusal_set(why, CALL_KEY_REUSED,
				   "the body was already delivered under another ID");
	if (!*is_duplicate) { /* the earlier job did not succeed, and the command may run again */
		if (start->is_lookup) /* but a lookup runs nothing */
			return refusal_set(why, CALL_KEY_FAILED, "");
		return true;
	}
	/* Only a webhook or a retried submission is given a job that is in doubt. */
	if (state == JOB_KEY_IN_DOUBT && !accepts_job_in_doubt(request, start)) {
		job_refuse_key(t, &earlier->info, why);
		return false;
	}
	return true;
}

bool job_submit(struct job_table *t, const struct job_request *request,
		const struct job_callbacks *calls, struct job_watch **out, struct call_refused *why)
{
	struct stored_job record, earlier;
	const bool as_duplicate = true, as_new_job = false;
	struct live_job *j;
	bool is_duplicate = false;
	int r;

	if (!is_admitted(t, request, &record, why))
		return false;
	r = job_find_key(t, &record.info, &earlier);
	if (r < 0 && r != -ENOENT)
		return refusal_set(why, CALL_NO_STORE, "the server cannot read its database");
	/* r is 0 if an earlier job has the same key. */
	if (r == 0 && !check_key(t, request, &earlier, &record, &is_duplicate, why))
		return false;
	/* A lookup only asks for a stored result, and never creates a job. */
	if (!is_duplicate && request->start->is_lookup)
		return refusal_set(why, CALL_KEY_UNUSED, "");
	if (is_duplicate) { /* subscribe to the earlier job */
		*out = job_watch_submission(t, job_find_live(t, earlier.info.id), &earlier.info,
					    as_duplicate, calls);
		return true;
	}
	if (!has_room(t, request, &record, why))
		return false;
	j = add_job(t, request, &record);
	*out = job_watch_submission(t, j, NULL, as_new_job, calls);
	if (request->is_direct) /* its output goes only to this subscription */
		j->submitter = *out;
	return true;
}

bool job_table_submit(struct job_table *t, const struct job_request *request,
		      const struct job_callbacks *calls, struct job_watch **out,
		      struct call_refused *why)
{
	const struct call_record call = { .caller = request->caller,
					  .method = request->start->method,
					  .is_known = request->method != NULL,
					  .began_us = clock_now_us() };

	if (job_submit(t, request, calls, out, why))
		return true;
	call_log_refusal(t->config.call_log, &call, why);
	return false;
}

/* Read the input of a job that is to run again. Return false and set *why if it cannot run. */
static bool read_input(struct job_table *t, const struct stored_job *stored, struct buf *input,
		       struct call_refused *why)
{
	const struct job_info *info = &stored->info;
	int fd, error;

	/* Truncated arguments lack their final NUL. */
	if (info->arguments_bytes > 0 && info->arguments[info->arguments_bytes - 1] != '\0')
		return refusal_set(why, CALL_DENIED,
				   "the arguments of the job were too long to keep");
	if (!may_rerun(info, why))
		return false;
	fd = job_spool_open(t->spool_fd, info->id, JOB_FILE_INPUT, O_RDONLY);
	error = fd < 0 ? fd : file_read_fd(fd, input, NULL);
	fd_release(fd);
	if (error < 0 && error != -ENOENT) /* a job without input has no file */
		return refusal_set(why, CALL_BUSY, "cannot read the input of the job");
	if (stored->lacks_input || input->size != stored->input_bytes)
		return refusal_set(why, CALL_DENIED,
				   "the server has not kept the input of the job");
	return true;
}

bool job_table_rerun(struct job_table *t, const struct caller *caller,
		     const struct call_job_request *request, const struct job_callbacks *calls,
		     struct job_watch **out, struct call_refused *why)
{
	struct buf input = BUF_INIT(JOB_INPUT_BYTES_MAX);
	struct call_start start = { .count = 0 };
	struct caller rerun_caller = *caller;
	/* request->bytes identifies the request. The lowest bit is set, since 0 means no rerun. */
	struct job_request rerun = { .start = &start,
				     .caller = &rerun_caller,
				     .rerun_id = request->bytes | 1 };
	char generated_key[CALL_KEY_BYTES_MAX + 1];
	struct stored_job original;
	int64_t position = find_job(t, caller, request->id, &original);
	bool is_ok;

	if (position < 0)
		return refuse_lookup(position, why);
	/*
	 * All reruns of a job share its key, so that a second rerun finds the first. A job without
	 * a key gets one that is made from its ID.
	 */
	(void)snprintf(generated_key, sizeof(generated_key), "rerun-%s", original.info.id);
	start.key = span_str(original.info.key[0] != '\0' ? original.info.key : generated_key);
	start.input_hash = original.input_hash;
	start.method = span_str(original.info.method);
	start.arguments = span_of(original.info.arguments, original.info.arguments_bytes);
	for (size_t i = 0; i < start.arguments.len; i++)
		if (start.arguments.data[i] == '\0') /* it ends an argument */
			start.count++;
	rerun_caller.is_rerun = true;
	rerun.owner = original.info.owner;
	is_ok = read_input(t, &original, &input, why);
	rerun.method = methods_find(t->config.methods, start.method);
	rerun.delivery = span_str(original.info.delivery);
	rerun.event = span_str(original.info.event);
	rerun.input = buf_span(&input);
	is_ok = is_ok && job_table_submit(t, &rerun, calls, out, why);
	buf_release(&input);
	return is_ok;
}

/* --- The life of the table. */

int job_table_open(struct job_table **out, const struct job_table_config *config, struct err *err)
{
	struct job_table *t = mem_alloc(sizeof(*t));
	uint8_t id[JOB_STATE_ID_BYTES / 2];
	bool is_opened_later;
	int r;

	*t = (struct job_table){ .config = *config,
				 .dir = mem_copy(config->dir, strlen(config->dir)),
				 .rpc = tool_path("rpc"),
				 .timer = loop_timer_new(config->loop, job_table_advance, t),
				 .due_ms = UINT64_MAX,
				 .jobs_end = &t->jobs,
				 .dir_fd = -1,
				 .lock_fd = -1,
				 .spool_fd = -1,
				 .sync_at_ms = UINT64_MAX };
	random_fill(id, sizeof(id));
	hex_encode(span_of(id, sizeof(id)), t->new_state_id);
	r = job_store_open(t, config->is_required, &t->refusal);
	/* Plain calls need no directory, so a missing or unreachable one is tried again on use. */
	is_opened_later = !config->is_required && (r == -ENOENT || access(t->dir, F_OK) < 0);
	if (r == -EBUSY && config->waits_for_lock) { /* another server has the directory */
		DAEMON_LOG(config->log, WARNING, "job", "waiting for the state directory",
			   "directory", t->dir);
		job_table_wake(t, JOB_WAKE_NOW);
	} else if (r < 0 && !is_opened_later) {
		(void)err_copy(err, r, &t->refusal);
		job_table_free(t);
		return r;
	}
	executor_set_keeper(config->executor, &job_key_keeper, t);
	*out = t;
	return 0;
}

void job_table_free(struct job_table *t)
{
	if (t == NULL)
		return;
	for (struct live_job *j = t->jobs; j != NULL; j = j->next)
		if (j->phase == JOB_PHASE_ENDING)
			save(j);
	job_watch_free_all(t);
	job_store_close(t);
	flusher_close(&t->flusher);
	loop_timer_free(t->timer);
	mem_free(t->dir);
	mem_free(t->rpc);
	mem_free(t);
}

void job_table_reload(struct job_table *t, const struct job_limits *limits)
{
	for (struct live_job *j = t->jobs; j != NULL; j = j->next)
		j->is_credential_checked = false;
	t->config.limits = *limits;
	t->sweep_at_ms = 0;
	job_table_wake(t, JOB_WAKE_NOW);
}

void job_table_drain(struct job_table *t, loop_fn *on_idle, void *arg)
{
	t->is_draining = true;
	t->on_idle = on_idle;
	t->idle_arg = arg;
	job_table_wake(t, JOB_WAKE_NOW);
}

void job_table_write_metrics(const struct job_table *t, struct metrics_writer *w)
{
	metrics_begin(w, "jobs_total", METRICS_COUNTER, "Jobs that have ended, by outcome.");
	for (int i = 0; i < JOB_OUTCOMES; i++)
		metrics_sample(w, &(struct metrics_label){ "outcome", outcome_names[i] }, 1,
			       t->outcomes[i]);
	metrics_gauge(w, "running_jobs", "Jobs that have a runner.", t->runner_count);
	metrics_gauge(w, "queued_jobs", "Jobs that have not started.", count_queued(t));
	metrics_gauge(w, "queued_jobs_limit", "The value of --job-queue.",
		      t->config.limits.queued_max);
	metrics_gauge(w, "retained_jobs", "Jobs in the database.", t->record_count);
	metrics_gauge(w, "retained_jobs_limit", "Maximum number of jobs in the database.",
		      JOBS_MAX);
	metrics_gauge(w, "job_disk_bytes", "Size of the records, input and output of jobs.",
		      t->record_bytes + t->spool_bytes);
	metrics_gauge(w, "job_disk_required_bytes",
		      "Size of the records and input that cannot be deleted.",
		      job_store_required_bytes(t));
	metrics_gauge(w, "job_disk_limit_bytes", "The value of --job-disk-max.",
		      t->config.limits.total_max);
	metrics_histogram(w, "job_sync_seconds", "Time taken to sync the database of jobs.",
			  &t->sync_time);
}
