/*
 * See job_private.h for the division of the work.
 */
#include "rpc/job/job_table.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "codec/hash/sha256.h"
#include "codec/hex.h"
#include "collections/list.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/file.h"
#include "os/random.h"
#include "process/tool_path.h"
#include "rpc/job/job_private.h"
#include "rpc/job/job_runner.h"
#include "rpc/job/job_spool.h"
#include "rpc/method/admit.h"
#include "rpc/refusal.h"

#include "base/banned.h"

enum {
	JOBS_MAX = 1000000, /* bounds the memory of the index */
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
	*c = (struct caller){ .kind = record->caller_kind,
			      .uid = record->uid,
			      .is_rerun = record->is_rerun,
			      .key_scope = record->key_scope };
	memcpy(c->name, record->info.caller, sizeof(c->name));
	memcpy(c->credential, record->credential, sizeof(c->credential));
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
	(void)fd_close(j->events_fd); /* it was only read */
	buf_release(&j->arguments);
	buf_release(&j->input);
	mem_free(j);
}

struct job_index_entry *job_entry_of(const struct live_job *j)
{
	return job_index_find(&j->table->index, span_str(j->record.info.id));
}

void job_describe(const struct live_job *j, struct job_info *out)
{
	*out = j->record.info;
	if (j->is_settled)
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

static void log_end(const struct job_table *t, const struct job_info *info)
{
	enum job_outcome outcome = outcome_of(info);
	char status[NUM_TEXT_BYTES] = "", duration[NUM_TEXT_BYTES] = "";
	char dropped[NUM_TEXT_BYTES] = "";
	struct err reason;

	if (outcome >= JOB_OUTCOME_REFUSED) {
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
	(void)num_put(info->started_ms > 0 && info->started_ms < info->ended_ms
			      ? info->ended_ms - info->started_ms
			      : 0,
		      duration);
	(void)num_put(info->dropped_bytes, dropped);
	DAEMON_LOG(t->config.log, INFO, "job", "finished", "id", info->id, "caller", info->caller,
		   "method", info->method, "outcome", outcome_names[outcome], "status", status,
		   "duration_ms", duration, info->dropped_bytes > 0 ? "dropped_bytes" : NULL,
		   dropped);
}

static void settle(struct live_job *j)
{
	j->is_settled = true;
	job_watch_settle_all(j);
}

void job_finish(struct live_job *j, bool is_settled)
{
	struct job_table *t = j->table;
	struct job_info *info = &j->record.info;

	if (info->ended_ms == 0)
		info->ended_ms = clock_wall_ms();
	if (info->output_bytes == 0 && info->dropped_bytes == 0 && !j->record.is_direct)
		job_spool_read_progress(t->spool_fd, info); /* a runner may have been lost */
	t->outcomes[outcome_of(info)]++;
	if (j->command == NULL) /* otherwise the executor has logged the call */
		log_end(t, info);
	j->command = NULL;
	turn_free(j->turn);
	j->turn = NULL;
	j->phase = JOB_PHASE_ENDING;
	j->is_dirty = job_entry_of(j)->place.size > 0;
	if (is_settled)
		settle(j);
	job_table_wake(t, 0);
}

void job_reject(struct live_job *j, int error)
{
	struct err err;

	job_store_warn(j->table, "cannot store a job", error);
	(void)err_wrap(&err, err_set_errno(&err, error), "cannot store the job");
	job_info_set_refusal(&j->record.info, CALL_BUSY, err.text);
	job_finish(j, true);
}

/* --- The pass. */

void job_table_wake(struct job_table *t, uint64_t at_ms)
{
	uint64_t now_ms = loop_now_ms(t->config.loop);

	if (at_ms < now_ms)
		at_ms = now_ms;
	if (at_ms >= t->due_ms)
		return;
	t->due_ms = at_ms;
	loop_timer_set(t->timer, at_ms);
}

static void save(struct live_job *j)
{
	struct job_table *t = j->table;
	int r = j->is_dirty ? job_store_save(j) : 0;

	if (r == 0 || r == -EAGAIN)
		return; /* the end of the compaction starts another pass */
	if (j->is_new && j->phase == JOB_PHASE_ACCEPTING) {
		job_reject(j, r);
		return;
	}
	job_store_warn(t, "cannot write to the journal", r);
	job_table_wake(t, loop_now_ms(t->config.loop) + JOB_RETRY_MS);
}

bool job_await_sync(struct live_job *j)
{
	struct job_table *t = j->table;

	if (!j->is_dirty && j->mark > t->urgent)
		t->urgent = j->mark;
	return !j->is_dirty && j->mark <= t->synced;
}

static void accept_job(struct live_job *j)
{
	const struct job_info *info = &j->record.info;

	if (j->is_new)
		j->table->has_warned = false;
	if (j->is_new && !j->record.is_direct) {
		DAEMON_LOG(j->table->config.log, INFO, "job", "accepted", "id", info->id, "caller",
			   info->caller, "method", info->method);
		buf_release(&j->arguments);
		j->record.arguments = SPAN_LITERAL("");
	}
	j->is_new = false;
	j->phase = JOB_PHASE_WAITING;
}

static void advance_job(struct live_job *j)
{
	if (j->phase == JOB_PHASE_INPUT)
		return;
	save(j);
	if (j->phase == JOB_PHASE_ACCEPTING && job_await_sync(j))
		accept_job(j);
	if (j->record.is_canceled)
		(void)job_await_sync(j); /* no later server may run it again */
	job_run_advance(j);
	save(j);
	if (j->phase != JOB_PHASE_ENDING || j->is_dirty)
		return;
	/* The result of a direct job is not worth a sync of its own: losing it makes it unknown. */
	if ((j->record.is_direct && j->is_settled && !j->is_new) || job_await_sync(j)) {
		settle(j);
		job_store_retire(j, j->record.input_bytes > 0 && !j->is_new &&
					    outcome_of(&j->record.info) != JOB_OUTCOME_OK);
		job_free(j);
	}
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
		DAEMON_LOG(t->config.log, ERROR, "job", "unavailable", "reason", err.text);
}

void job_table_advance(void *table)
{
	struct job_table *t = table;
	loop_fn *on_idle = t->on_idle;
	bool is_awaited;

	t->due_ms = UINT64_MAX;
	loop_timer_set(t->timer, UINT64_MAX);
	if (t->is_locked_out && !t->is_draining)
		retry_lock(t);
	for (struct live_job *next, *j = t->jobs; j != NULL; j = next) {
		next = j->next;
		advance_job(j);
	}
	job_store_advance(t);
	is_awaited = job_watch_advance_all(t);
	if (on_idle != NULL && !is_awaited && !has_direct_job(t)) {
		t->on_idle = NULL;
		on_idle(t->idle_arg);
	}
}

/* --- Finding jobs. */

static struct live_job *job_of(const struct job_table *t, const struct job_index_entry *e)
{
	char id[JOB_ID_BYTES + 1];
	struct live_job *j = e->ended_s == 0 ? t->jobs : NULL;

	(void)job_entry_id(e, id);
	while (j != NULL && strcmp(j->record.info.id, id) != 0)
		j = j->next;
	return j;
}

/* Read what callers may know about an entry. The arguments of *out are not valid. */
static int read_entry(struct job_table *t, const struct job_index_entry *e, struct stored_job *out)
{
	const struct live_job *j = job_of(t, e);
	struct job_info *info = &out->info;
	struct buf room = BUF_INIT(0);
	int r = 0;

	if (j != NULL) {
		*out = j->record;
		job_describe(j, info);
		if (info->state == CALL_JOB_RUNNING && !out->is_direct)
			job_spool_read_progress(t->spool_fd, info);
		if (info->state == CALL_JOB_QUEUED)
			job_run_explain_wait(j, info);
	} else {
		r = job_store_read(t, e, &room, out);
		buf_release(&room);
	}
	if (r < 0)
		return r;
	if (j == NULL && !e->has_output) {
		info->dropped_bytes += info->output_bytes;
		info->output_bytes = 0;
	}
	info->end.is_cut = info->end.is_cut || info->dropped_bytes > 0;
	return 0;
}

static bool is_visible(struct job_table *t, const struct job_index_entry *e,
		       const struct caller *caller, struct job_info *out)
{
	struct stored_job record;

	if (e == NULL || e->is_removed || e->place.size == 0 || read_entry(t, e, &record) < 0 ||
	    (strcmp(record.info.caller, caller->name) != 0 &&
	     !method_has_operator(methods_find(t->config.methods, span_str(record.info.method)),
				  caller)))
		return false;
	*out = record.info;
	return true;
}

bool job_table_is_available(struct job_table *t, struct call_refused *why)
{
	int r = t->is_draining && t->is_locked_out ? -EBUSY : job_store_open(t, false, &t->refusal);

	if (r == 0 || r == -ENOENT)
		return true;
	return refusal_set(why, CALL_BUSY, t->refusal.text);
}

bool job_table_find(struct job_table *t, const struct caller *caller, struct span id,
		    struct job_info *out)
{
	return is_visible(t, job_index_find(&t->index, id), caller, out);
}

uint64_t job_table_output_size(const struct job_table *t, const struct job_info *job)
{
	uint64_t size;
	int fd;

	if (job_state_is_final(job->state))
		return job->output_bytes;
	fd = job_spool_open(t->spool_fd, job->id, JOB_FILE_OUTPUT, O_RDONLY);
	size = fd < 0 ? 0 : job_spool_find_end(fd).bytes;
	(void)fd_close(fd); /* it was only read */
	return size;
}

bool job_table_list(struct job_table *t, const struct caller *caller, struct span after,
		    job_visit_fn *visit, void *arg)
{
	uint32_t hash = job_store_caller_hash(caller->name);
	size_t i = t->index.count;
	bool is_operator = caller->is_admin;
	struct job_info info;

	for (const struct method *m = t->config.methods->first; m != NULL; m = m->next)
		is_operator = is_operator || method_has_operator(m, caller);
	if (after.len > 0) {
		const struct job_index_entry *e = job_index_find(&t->index, after);

		if (!is_visible(t, e, caller, &info))
			return false;
		i = (size_t)(e - t->index.entries);
	}
	while (i-- > 0) {
		const struct job_index_entry *e = &t->index.entries[i];

		if (!is_operator && e->caller_hash != hash)
			continue; /* without reading the record */
		if (is_visible(t, e, caller, &info) && !visit(arg, &info))
			break;
	}
	return true;
}

struct job_watch *job_table_follow(struct job_table *t, const struct caller *caller, struct span id,
				   uint64_t offset, const struct job_callbacks *calls)
{
	const struct job_index_entry *e = job_index_find(&t->index, id);
	struct job_watch *w;
	struct job_info info;

	if (!is_visible(t, e, caller, &info))
		return NULL;
	w = job_watch_new(t, job_of(t, e), &info, calls);
	job_watch_skip(w, offset);
	return w;
}

int job_table_cancel(struct job_table *t, const struct caller *caller, struct span id)
{
	const struct job_index_entry *e = job_index_find(&t->index, id);
	struct job_info info;
	struct live_job *j;
	int r = 0;

	if (!is_visible(t, e, caller, &info))
		return -ENOENT;
	j = job_of(t, e);
	if (j == NULL || j->is_settled)
		return -EALREADY;
	if (j->command != NULL)
		command_stop(j->command);
	else if (j->events_fd >= 0)
		r = job_runner_cancel(t->spool_fd, info.id);
	if (r < 0)
		return r;
	j->record.is_canceled = j->is_dirty = true;
	save(j);
	DAEMON_LOG(t->config.log, INFO, "job", "cancel requested", "id", info.id, "caller",
		   caller->name);
	job_table_wake(t, 0);
	return 0;
}

/* --- Submitting. */

static bool copy_text(char *out, size_t size, struct span text)
{
	if (text.len == 0)
		return true;
	if (text.len >= size || memchr(text.data, '\0', text.len) != NULL)
		return false;
	memcpy(out, text.data, text.len);
	return true;
}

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
static bool build_record(const struct job_table *t, const struct job_request *request,
			 struct stored_job *r)
{
	const struct call_start *start = request->start;
	struct sha256 hash = sha256_start(sha256_kernel());
	uint8_t sum[SHA256_BYTES];
	char number[NUM_TEXT_BYTES];

	*r = (struct stored_job){
		.info = { .state = CALL_JOB_QUEUED, .submitted_ms = clock_wall_ms() },
		.is_direct = request->is_direct,
		.uses_once = start->key.len > 0 && (!request->is_webhook || t->config.has_group),
		.caller_kind = request->caller->kind,
		.uid = request->caller->uid,
		.is_trusted = request->caller->is_trusted,
		.is_rerun = request->caller->is_rerun,
		.input_hash = start->input_hash,
		.key_scope = request->caller->key_scope,
		.timeout_ms = start->timeout_ms,
		.count = start->count
	};
	if (r->is_direct) {
		r->info.state = CALL_JOB_RUNNING;
		r->info.started_ms = r->info.submitted_ms;
	} else {
		r->input_bytes = request->input.len;
	}
	retain_arguments(&r->info, start->arguments);
	memcpy(r->credential, request->caller->credential, sizeof(r->credential));
	sha256_add(&hash, start->arguments);
	sha256_add(&hash, span_of(number, num_put(start->input_hash, number)));
	sha256_end(&hash, sum);
	memcpy(r->digest, sum, sizeof(r->digest));
	return copy_text(r->info.method, sizeof(r->info.method), span_str(request->method->name)) &&
	       copy_text(r->info.caller, sizeof(r->info.caller), span_str(request->caller->name)) &&
	       copy_text(r->info.key, sizeof(r->info.key), start->key) &&
	       copy_text(r->info.delivery, sizeof(r->info.delivery), request->delivery) &&
	       copy_text(r->info.event, sizeof(r->info.event), request->event) &&
	       start->arguments.len <= CALL_START_BYTES_MAX &&
	       request->input.len <= JOB_INPUT_BYTES_MAX;
}

static bool is_key_free(const struct job_info *earlier, const struct method *m)
{
	if (!job_state_is_final(earlier->state))
		return false;
	if (earlier->state != CALL_JOB_UNKNOWN && earlier->started_ms == 0)
		return true;
	return m->is_idempotent && outcome_of(earlier) != JOB_OUTCOME_OK;
}

/* Find the latest job with the key of `wanted`. Return 0, -ENOENT or an error of the journal. */
static int find_key(struct job_table *t, const struct job_info *wanted, struct stored_job *out)
{
	uint32_t hash = job_store_key_hash(wanted);
	const struct job_index_entry *e = NULL;

	while (hash != 0 && (e = job_index_find_key(&t->index, hash, e)) != NULL) {
		int r = read_entry(t, e, out);

		if (r < 0)
			return r;
		if (strcmp(out->info.key, wanted->key) == 0 &&
		    strcmp(out->info.method, wanted->method) == 0 &&
		    strcmp(out->info.caller, wanted->caller) == 0)
			return 0;
	}
	return -ENOENT;
}

static uint64_t count_queued(const struct job_table *t)
{
	uint64_t count = 0;

	for (const struct live_job *j = t->jobs; j != NULL; j = j->next)
		count += j->phase <= JOB_PHASE_WAITING;
	return count;
}

/*
 * When queued_max jobs are queued, each pair of a caller and a method still has a small share of an
 * overflow area of the same size. One caller may use half of that area, and half of total_max for
 * the input of one method.
 */
static bool has_queue_room(const struct job_table *t, const struct stored_job *r,
			   struct call_refused *why)
{
	uint64_t max = t->config.limits.queued_max, all = count_queued(t);
	uint64_t of_caller = 0, of_pair = 0, input_bytes = 0;

	if (all < max && r->input_bytes == 0)
		return true;
	for (const struct live_job *j = t->jobs; j != NULL; j = j->next) {
		if (j->phase > JOB_PHASE_WAITING ||
		    strcmp(j->record.info.caller, r->info.caller) != 0)
			continue;
		of_caller++;
		if (strcmp(j->record.info.method, r->info.method) != 0)
			continue;
		of_pair++;
		input_bytes += j->record.input_bytes;
	}
	if (all >= max &&
	    (all >= 2 * max || of_caller >= max + max / 2 || of_pair * QUEUE_SHARES >= max))
		return refusal_set(why, CALL_BUSY, "too many jobs are queued (see job-queue)");
	if (input_bytes > 0 && r->input_bytes > 0 &&
	    input_bytes + r->input_bytes > t->config.limits.total_max / 2)
		return refusal_set(why, CALL_BUSY,
				   "the caller has too much queued input (see job-disk-max)");
	return true;
}

static bool has_room(struct job_table *t, const struct job_request *request,
		     const struct stored_job *r, struct call_refused *why)
{
	if (job_store_is_deleted(t))
		return refusal_set(why, CALL_NO_STORE, "the state directory has been deleted");
	if (t->needs_rewrite)
		return refusal_set(why, CALL_BUSY, "the server cannot sync its journal");
	if (!has_queue_room(t, r, why))
		return false;
	if (t->index.count >= JOBS_MAX)
		return refusal_set(why, CALL_BUSY,
				   "too many jobs are retained (see job-retention)");
	if (!job_store_make_room(t, r->input_bytes + request->start->arguments.len, r->info.caller))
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
	job_table_wake(j->table, 0);
}

static struct live_job *add_job(struct job_table *t, const struct job_request *request,
				struct stored_job *r)
{
	uint8_t id[JOB_ID_BYTES / 2];
	struct live_job *j;

	do {
		random_fill(id, sizeof(id));
		hex_encode(span_of(id, sizeof(id)), r->info.id);
	} while (job_index_find(&t->index, span_str(r->info.id)) != NULL);
	(void)job_index_add(&t->index, r->info.id, job_store_key_hash(&r->info));
	j = job_new(t, r);
	job_entry_of(j)->caller_hash = job_store_caller_hash(r->info.caller);
	j->caller = *request->caller;
	j->is_new = j->is_dirty = true;
	buf_init(&j->arguments, CALL_START_BYTES_MAX);
	buf_add(&j->arguments, request->start->arguments);
	j->record.arguments = buf_span(&j->arguments);
	buf_init(&j->input, JOB_INPUT_BYTES_MAX);
	buf_add(&j->input, request->input);
	if (r->input_bytes > 0) {
		j->phase = JOB_PHASE_INPUT;
		loop_work(t->config.loop, write_input, on_input_written, j);
	}
	return j;
}

static bool is_admitted(struct job_table *t, const struct job_request *request,
			struct stored_job *record, struct call_refused *why)
{
	const struct call_start *start = request->start;
	int r;

	if (t->is_draining)
		return refusal_set(why, CALL_LEAVING, "");
	if (!admit_call(request->method, start, request->caller, why, &t->refusal))
		return false;
	if (t->config.limits.input_max > 0 && request->input.len > t->config.limits.input_max)
		return refusal_set(why, CALL_BAD, "the input exceeds the server's max-in");
	if (!build_record(t, request, record))
		return refusal_set(why, CALL_BAD,
				   "the key, the arguments or the input is too long");
	r = job_store_open(t, true, &t->refusal);
	if (r == 0)
		return true;
	if (!t->has_warned)
		DAEMON_LOG(t->config.log, ERROR, "job", "unavailable", "reason", t->refusal.text);
	t->has_warned = true;
	job_table_wake(t, 0);
	return refusal_set(why, r == -EBUSY || r == -ENOSPC ? CALL_BUSY : CALL_NO_STORE,
			   t->refusal.text);
}

static bool submit(struct job_table *t, const struct job_request *request,
		   const struct job_callbacks *calls, struct job_watch **out,
		   struct call_refused *why)
{
	struct stored_job record, earlier;
	struct live_job *j;
	int r;

	if (!is_admitted(t, request, &record, why))
		return false;
	r = find_key(t, &record.info, &earlier);
	if (r < 0 && r != -ENOENT)
		return refusal_set(why, CALL_NO_STORE, "the server cannot read its journal");
	if (r == 0 &&
	    (request->start->is_key_generated || !is_key_free(&earlier.info, request->method))) {
		if (memcmp(earlier.digest, record.digest, sizeof(record.digest)) != 0)
			return refusal_set(why, CALL_KEY_REUSED, "");
		j = job_of(t, job_index_find(&t->index, span_str(earlier.info.id)));
		*out = job_watch_new(t, j, &earlier.info, calls);
		job_watch_expect_acceptance(*out, true);
		return true;
	}
	if (!has_room(t, request, &record, why))
		return false;
	j = add_job(t, request, &record);
	*out = job_watch_new(t, j, NULL, calls);
	job_watch_expect_acceptance(*out, false);
	if (request->is_direct)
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

	if (submit(t, request, calls, out, why))
		return true;
	call_log_refusal(t->config.call_log, &call, why);
	return false;
}

/* Read the input of a job that is to run again. Return false and set *why if it cannot run. */
static bool read_input(struct job_table *t, const struct stored_job *r, struct buf *input,
		       struct call_refused *why)
{
	const struct job_info *info = &r->info;
	int fd, error;

	if (!job_state_is_final(info->state))
		return refusal_set(why, CALL_DENIED, "the job has not ended");
	if (info->arguments_bytes > 0 && info->arguments[info->arguments_bytes - 1] != '\0')
		return refusal_set(why, CALL_DENIED,
				   "the arguments of the job were too long to keep");
	fd = job_spool_open(t->spool_fd, info->id, JOB_FILE_INPUT, O_RDONLY);
	error = fd < 0 ? fd : file_read_fd(fd, input, NULL);
	(void)fd_close(fd); /* it was only read */
	if (error < 0 && error != -ENOENT)
		return refusal_set(why, CALL_BUSY, "cannot read the input of the job");
	if (r->is_direct || input->size != r->input_bytes)
		return refusal_set(why, CALL_DENIED,
				   "the server has not kept the input of the job");
	return true;
}

bool job_table_rerun(struct job_table *t, const struct caller *caller,
		     const struct call_job_request *request, const struct job_callbacks *calls,
		     struct job_watch **out, struct call_refused *why)
{
	const struct job_index_entry *e = job_index_find(&t->index, request->id);
	struct buf input = BUF_INIT(JOB_INPUT_BYTES_MAX);
	struct call_start start = { .is_key_generated = true };
	struct caller repeater = *caller;
	struct job_request copy = { .start = &start, .caller = &repeater, .is_webhook = true };
	char key[CALL_KEY_BYTES_MAX + 1];
	struct stored_job r;
	bool is_ok;

	if (!is_visible(t, e, caller, &r.info) || read_entry(t, e, &r) < 0)
		return refusal_set(why, CALL_NO_JOB, "");
	(void)snprintf(key, sizeof(key), "rerun-%s-%" PRIx64, r.info.id, request->bytes);
	start.key = span_str(key);
	start.method = span_str(r.info.method);
	start.arguments = span_of(r.info.arguments, r.info.arguments_bytes);
	for (size_t i = 0; i < start.arguments.len; i++)
		start.count += start.arguments.data[i] == '\0';
	repeater.is_rerun = true;
	is_ok = read_input(t, &r, &input, why);
	copy.method = methods_find(t->config.methods, start.method);
	copy.delivery = span_str(r.info.delivery);
	copy.event = span_str(r.info.event);
	copy.input = buf_span(&input);
	is_ok = is_ok && job_table_submit(t, &copy, calls, out, why);
	buf_release(&input);
	return is_ok;
}

/* --- The life of the table. */

int job_table_open(struct job_table **out, const struct job_table_config *config, struct err *err)
{
	struct job_table *t = mem_alloc(sizeof(*t));
	int r;

	*t = (struct job_table){ .config = *config,
				 .dir = mem_copy(config->dir, strlen(config->dir)),
				 .rpc = tool_path("rpc"),
				 .once = tool_path("once"),
				 .timer = loop_timer_new(config->loop, job_table_advance, t),
				 .due_ms = UINT64_MAX,
				 .jobs_end = &t->jobs,
				 .dir_fd = -1,
				 .lock_fd = -1,
				 .spool_fd = -1,
				 .journal = { .fd = -1 },
				 .sync_at_ms = UINT64_MAX };
	r = job_store_open(t, config->is_required, &t->refusal);
	if (r == -EBUSY && config->waits_for_lock) {
		DAEMON_LOG(config->log, WARNING, "job", "waiting for the state directory",
			   "directory", t->dir);
		job_table_wake(t, 0);
	} else if (r < 0 && (r != -ENOENT || config->is_required)) {
		(void)err_set(err, r, "%s", t->refusal.text);
		job_table_free(t);
		return r;
	}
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
	loop_timer_free(t->timer);
	mem_free(t->dir);
	mem_free(t->rpc);
	mem_free(t->once);
	mem_free(t);
}

void job_table_reload(struct job_table *t, const struct job_limits *limits)
{
	for (struct live_job *j = t->jobs; j != NULL; j = j->next)
		j->is_checked = false;
	t->config.limits = *limits;
	t->sweep_at_ms = 0;
	job_table_wake(t, 0);
}

void job_table_drain(struct job_table *t, loop_fn *on_idle, void *arg)
{
	t->is_draining = true;
	t->on_idle = on_idle;
	t->idle_arg = arg;
	job_table_wake(t, 0);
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
	metrics_gauge(w, "retained_jobs", "Jobs in the journal.", t->index.count);
	metrics_gauge(w, "job_disk_bytes", "Size of the records, input and output of jobs.",
		      t->live_bytes + t->spool_bytes);
	metrics_gauge(w, "job_disk_limit_bytes", "The value of --job-disk-max.",
		      t->config.limits.total_max);
	metrics_histogram(w, "job_sync_seconds", "Time taken to sync the journal of jobs.",
			  &t->sync_time);
}
