/*
 * Implements the file:DIR participant, with which a transaction changes files in a directory.
 *
 * The file operations themselves are in file_stage.c. They block, so this module runs them in
 * worker threads (file_worker.h), and passes their results back to the event loop. It uses two
 * structures:
 *
 * - A job is one request of the coordinator: to prepare, commit or roll back, or to list the
 *   prepared transactions. Only the loop uses a job.
 * - An operation is what a thread does for one job, or for a batch of commit jobs. It owns copies
 *   of its inputs, so that it can outlive its jobs.
 *
 * The address may lead through a symbolic link that a deployment switches. A branch that this
 * process has prepared is therefore finished in the directory in which it was prepared, and every
 * other operation resolves the address again.
 *
 * If the file system hangs, a job that has missed its deadline is answered with TXN_UNKNOWN. Its
 * operation may still complete later, which the locking in file_stage.c makes safe.
 */
#include <limits.h>
#include <stdatomic.h>
#include <string.h>

#include "base/mem.h"
#include "collections/list.h"
#include "collections/tree.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/tpc-coord/participant/file/file_sources.h"
#include "bin/tpc-coord/participant/file/file_stage.h"
#include "bin/tpc-coord/participant/file/file_worker.h"
#include "bin/tpc-coord/participant/participant.h"

#include "base/banned.h"

enum {
	OVERDUE_MS = 1000, /* a job is abandoned this long after its deadline */
	RELEASE_MS = 2000, /* release() waits for an operation until it has run this long */
	CANCEL_MS = 500, /* time that release() gives a prepare to kill its validation command */
	COMMITS_MAX = 500 /* maximum number of commits in one batch */
};

enum operation_kind {
	OPERATION_OPEN,
	OPERATION_LIST,
	OPERATION_PREPARE,
	OPERATION_COMMIT,
	OPERATION_ROLLBACK
};

struct operation {
	/* Only the loop uses these fields. */
	struct file_participant *owner;
	struct file_task *task;
	uint64_t started_ms;
	struct file_job **jobs; /* an entry becomes NULL when its job is abandoned */
	/* The thread uses these fields. */
	enum operation_kind kind;
	struct arena arena;
	const char *address;
	struct file_stage stage; /* dir is NULL until the address has been resolved */
	struct span work;
	struct file_commit *commits;
	size_t count; /* of jobs, and of commits */
	atomic_bool is_stopped;
	enum txn_answer answer;
	struct tree prepared_dirs; /* OPERATION_LIST searches these paths as well as stage.dir */
	struct tree ids; /* the prepared branch IDs that OPERATION_LIST has found */
	struct err err;
};

struct file_participant {
	const struct participant_host *host;
	struct file_worker *worker;
	char *address;
	struct tree prepared; /* maps the ID of each unfinished branch to its directory's path */
	bool was_found; /* is_missing has found the directory, so it does not check again */
	bool has_check_timed_out; /* is_missing has timed out, so it does not check again */
	/*
	 * Commits run in batches, so that they share their syncs. One batch runs at a time, and the
	 * commits that arrive meanwhile form the next batch.
	 */
	struct operation *batch; /* the running batch, or NULL */
	struct file_job *commits, **last_commit; /* queue for the next batch */
	struct file_job *jobs; /* all unfinished jobs */
	size_t prepare_count; /* number of prepares in `jobs` */
};

struct file_job {
	struct file_participant *owner;
	struct file_job *next, **prev_next;
	enum operation_kind kind;
	const struct participant_call *call; /* exactly one of call and list is set */
	const struct participant_list *list;
	const struct participant_call *pending_rollback; /* it waits for this job to stop */
	struct operation *operation; /* NULL while the job waits for a retry or for a batch */
	struct file_job *next_commit;
	unsigned attempts; /* number of attempts that found a file locked */
	struct loop_timer *retry, *overdue;
};

static void end_operation(void *arg);
static void start_call(struct file_participant *f, const struct participant_call *call);

/* --- Operations. */

static void add_id(void *arg, struct span id)
{
	(void)tree_add(arg, id);
}

static bool is_canceled(void *arg)
{
	struct operation *op = arg;

	return atomic_load(&op->is_stopped);
}

static const char *copy_text(struct operation *op, const char *text)
{
	return text == NULL ? NULL : arena_copy(&op->arena, span_str(text));
}

/* List the branches in the current directory, and in any earlier one that still has a branch. */
static enum txn_answer list_branches(struct operation *op)
{
	(void)tree_add(&op->prepared_dirs, span_str(op->stage.dir));
	for (struct tree_node *n = tree_first(&op->prepared_dirs); n != NULL; n = tree_next(n)) {
		const char *dir = arena_copy(&op->arena, tree_key(n));

		if (file_stage_list(dir, add_id, &op->ids, &op->err) < 0)
			return TXN_UNKNOWN;
	}
	return TXN_DONE;
}

/* Run an operation in a worker thread, and leave its result in op->answer and op->err. */
static void run_operation(void *arg)
{
	struct operation *op = arg;
	struct file_changes changes;
	char dir[PATH_MAX];

	/* Resolve the address, unless the directory is already known from the prepare. */
	if (op->stage.dir == NULL) {
		if (file_stage_init(op->address, dir, &op->err) < 0) {
			err_wrap(&op->err, 0, "%s", op->address);
			if (op->kind == OPERATION_PREPARE)
				op->answer = TXN_REFUSED; /* nothing needs to be rolled back */
			return;
		}
		op->stage.dir = copy_text(op, dir);
	}
	switch (op->kind) {
	case OPERATION_OPEN:
		break; /* it only checks that the address can be resolved */
	case OPERATION_LIST:
		op->answer = list_branches(op);
		break;
	case OPERATION_PREPARE:
		if (file_changes_read(&changes, op->work, &op->arena, &op->err) == 0)
			op->answer = file_stage_prepare(&op->stage, &changes, &op->err);
		else
			op->answer = TXN_REFUSED;
		break;
	case OPERATION_COMMIT:
		file_stage_commit(op->stage.dir, op->commits, op->count);
		break;
	case OPERATION_ROLLBACK:
		op->answer = file_stage_rollback(&op->stage, &op->err);
		break;
	}
}

static void free_operation(void *arg)
{
	struct operation *op = arg;

	file_sources_free(op->stage.sources);
	tree_release(&op->prepared_dirs);
	tree_release(&op->ids);
	arena_release(&op->arena);
	mem_free(op);
}

static struct operation *new_operation(struct file_participant *f, enum operation_kind kind,
				       size_t count)
{
	struct operation *op = mem_zalloc(1, sizeof(*op));

	op->owner = f;
	op->kind = kind;
	op->count = count;
	op->jobs = arena_alloc(&op->arena, count, sizeof(op->jobs[0]));
	op->address = copy_text(op, f->address);
	op->stage = (struct file_stage){ .cancel = { is_canceled, op },
					 .hides_credentials = f->host->hides_credentials };
	op->answer = TXN_UNKNOWN;
	tree_init(&op->prepared_dirs);
	tree_init(&op->ids);
	return op;
}

static void submit(struct operation *op)
{
	static const struct file_task_type type = { .run = run_operation,
						    .done = end_operation,
						    .discard = free_operation };

	op->started_ms = clock_now_ms();
	op->task = file_worker_submit(op->owner->worker, &type, op);
}

/* Ask an operation to stop, wait for it until deadline_ms, and discard its result. */
static void abandon_operation(struct operation *op, uint64_t deadline_ms)
{
	atomic_store(&op->is_stopped, true);
	(void)file_task_wait(op->task, deadline_ms); /* recovery finishes whatever is left */
	file_task_abandon(op->task);
}

/* --- The directories of prepared branches. */

static void remember_directory(struct file_participant *f, const struct file_stage *stage)
{
	struct tree_node *node = tree_add(&f->prepared, span_str(stage->id));

	mem_free(node->value);
	node->value = mem_copy(stage->dir, strlen(stage->dir));
}

static void forget_directory(struct file_participant *f, struct span id)
{
	struct tree_node *node = tree_find(&f->prepared, id);

	if (node == NULL)
		return;
	mem_free(node->value);
	tree_remove(&f->prepared, node);
}

/* Return the directory in which this process prepared the branch of a call, or NULL. */
static const char *directory_of(const struct file_job *j)
{
	const struct tree_node *node = tree_find(&j->owner->prepared, span_str(j->call->id));

	return node == NULL ? NULL : node->value;
}

static bool have_same_directory(const struct file_job *a, const struct file_job *b)
{
	const char *a_dir = directory_of(a), *b_dir = directory_of(b);

	if (a_dir == NULL || b_dir == NULL)
		return a_dir == b_dir;
	return strcmp(a_dir, b_dir) == 0;
}

static void collect_directories(const struct file_participant *f, struct tree *dirs)
{
	for (struct tree_node *n = tree_first(&f->prepared); n != NULL; n = tree_next(n))
		(void)tree_add(dirs, span_str(n->value));
}

/* --- Jobs. */

static void free_job(struct file_job *j)
{
	loop_timer_free(j->retry);
	loop_timer_free(j->overdue);
	mem_free(j);
}

/* Deliver the answer of a job and free it. Start a rollback that has waited for the job to stop. */
static void finish_job(struct file_job *job, enum txn_answer answer, const struct err *why)
{
	bool is_second_phase = job->kind == OPERATION_COMMIT || job->kind == OPERATION_ROLLBACK;

	LIST_UNLINK(job);
	/* After TXN_UNKNOWN the call is repeated, and needs the same directory again. */
	if (is_second_phase && answer != TXN_UNKNOWN)
		forget_directory(job->owner, span_str(job->call->id));
	job->owner->prepare_count -= job->kind == OPERATION_PREPARE ? 1 : 0;
	if (job->pending_rollback != NULL)
		start_call(job->owner, job->pending_rollback);
	/* A job is either a listing of prepared branches or a call for one branch. */
	if (job->list != NULL) {
		job->list->on_end(job->list->arg, answer, why->text);
	} else {
		participant_send_hint(job->call, why->hint);
		job->call->on_answer(job->call->arg, answer, why->text);
	}
	free_job(job);
}

/*
 * Submit a new operation for a prepare, a rollback or a listing, with copies of its inputs. The
 * retry timer of a prepare also calls this function.
 */
static void start_job(void *arg)
{
	struct file_job *job = arg;
	struct operation *op;

	/* A rollback has arrived while this prepare was waiting to retry a locked file. */
	if (job->pending_rollback != NULL) {
		finish_job(job, TXN_REFUSED,
			   &(struct err){ .text = "a file is locked by another transaction" });
		return;
	}
	op = job->operation = new_operation(job->owner, job->kind, 1);
	op->jobs[0] = job;
	if (job->call != NULL) {
		op->stage.id = copy_text(op, job->call->id);
		op->stage.dir = copy_text(op, directory_of(job));
	} else {
		/* A listing has no call. It also searches where this process has prepared. */
		collect_directories(job->owner, &op->prepared_dirs);
	}
	op->stage.is_manual = job->call != NULL && job->call->is_manual;
	if (job->call != NULL && job->kind == OPERATION_PREPARE) {
		op->work = span_of(arena_copy(&op->arena, job->call->work), job->call->work.len);
		op->stage.sources = file_sources_share(job->call->sources);
	}
	submit(op);
}

static void dequeue_commit(struct file_job *j)
{
	struct file_job **link = &j->owner->commits;

	while (*link != j)
		link = &(*link)->next_commit;
	*link = j->next_commit;
	if (*link == NULL)
		j->owner->last_commit = link;
}

/* Submit the commits at the head of the queue as one operation, so that they share their syncs. */
static void start_batch(struct file_participant *f)
{
	struct operation *op;
	size_t count = 0;

	if (f->batch != NULL || f->commits == NULL)
		return; /* a batch is still running, or no commit is queued */
	for (struct file_job *j = f->commits; j != NULL && count < COMMITS_MAX;
	     j = j->next_commit) {
		if (!have_same_directory(j, f->commits))
			break; /* a batch works in one directory */
		count++;
	}
	op = f->batch = new_operation(f, OPERATION_COMMIT, count);
	op->stage.dir = copy_text(op, directory_of(f->commits));
	op->commits = arena_alloc(&op->arena, count, sizeof(op->commits[0]));
	for (size_t i = 0; i < count; i++) {
		struct file_job *j = op->jobs[i] = f->commits;

		dequeue_commit(j);
		j->operation = op;
		op->commits[i] =
			(struct file_commit){ .id = copy_text(op, j->call->id),
					      .directory = copy_text(op, j->call->evidence),
					      .is_manual = j->call->is_manual,
					      .is_first = j->call->attempt == 1 };
	}
	submit(op);
}

/*
 * Schedule the retry of a prepare that found a file locked, much as a database waits for a row
 * lock. Give up if a rollback has arrived, or if the retry would miss the deadline. That failure is
 * retryable, because two transactions that change the same directories may have deadlocked.
 */
static void wait_for_lock(struct file_job *j, const char *dir, const struct err *why)
{
	uint64_t retry_at_ms = loop_now_ms(j->owner->host->loop) + FILE_STAGE_RETRY_MS;

	if (j->pending_rollback != NULL || retry_at_ms >= j->call->deadline_ms) {
		const struct participant_report failure = { .kind = PARTICIPANT_FAILURE,
							    .message = why->text,
							    .hint = why->hint,
							    .is_retryable = true };

		participant_send_report(j->call, &failure);
		finish_job(j, TXN_REFUSED, why);
		return;
	}
	if (++j->attempts == FILE_STAGE_WARNING_ATTEMPT)
		log_warning_hint(LOG_TEXT("%s: waiting for %s", dir, why->text), "%s", why->hint);
	loop_timer_set(j->retry, retry_at_ms);
}

static void report_branches(const struct participant_list *list, const struct tree *ids)
{
	for (struct tree_node *n = tree_first_from(ids, list->prefix);
	     n != NULL && span_starts(tree_key(n), list->prefix); n = tree_next(n))
		list->on_branch(list->arg, tree_key(n));
}

/* Pass the result of a finished operation to its jobs, on the event loop, and free it. */
static void end_operation(void *arg)
{
	struct operation *op = arg;
	/* If the address could not be resolved, op->answer is the answer for all jobs. */
	bool has_found_directory = op->stage.dir != NULL;

	if (op->kind == OPERATION_PREPARE && op->answer == TXN_DONE)
		remember_directory(op->owner, &op->stage);
	if (op->kind == OPERATION_COMMIT) {
		op->owner->batch = NULL;
		start_batch(op->owner);
	}
	for (size_t i = 0; i < op->count; i++) {
		struct file_job *j = op->jobs[i];
		bool is_file_locked;

		if (j == NULL)
			continue; /* the job was overdue, and has been answered */
		j->operation = NULL;
		if (op->kind == OPERATION_LIST)
			report_branches(j->list, &op->ids);
		/* From a prepare, TXN_UNKNOWN means that another transaction has locked a file. */
		is_file_locked = has_found_directory && op->kind == OPERATION_PREPARE &&
				 op->answer == TXN_UNKNOWN;
		if (has_found_directory && op->kind == OPERATION_COMMIT)
			finish_job(j, op->commits[i].answer, &op->commits[i].err);
		else if (is_file_locked)
			wait_for_lock(j, op->stage.dir, &op->err);
		else
			finish_job(j, op->answer, &op->err);
	}
	free_operation(op);
}

/* Detach a job that has missed its deadline from its operation, and answer it with TXN_UNKNOWN. */
static void on_overdue(void *arg)
{
	struct file_job *job = arg;
	struct operation *op = job->operation; /* NULL while waiting for a batch or a retry */
	struct err why;

	for (size_t i = 0; op != NULL && i < op->count; i++)
		if (op->jobs[i] == job)
			op->jobs[i] = NULL;
	if (job->kind == OPERATION_COMMIT && op == NULL)
		dequeue_commit(job);
	/* A batch of commits continues, because it serves other jobs too. */
	if (job->kind != OPERATION_COMMIT && op != NULL)
		abandon_operation(op, /* deadline_ms */ 0);
	if (job->list != NULL && job->list->on_outage != NULL)
		job->list->on_outage(job->list->arg);
	err_set(&why, 0, "%s: the file system did not respond in time", job->owner->address);
	finish_job(job, TXN_UNKNOWN, &why);
}

static struct file_job *new_job(struct file_participant *f, enum operation_kind kind,
				uint64_t deadline_ms)
{
	struct file_job *j = mem_zalloc(1, sizeof(*j));

	j->owner = f;
	j->kind = kind;
	j->retry = loop_timer_new(f->host->loop, start_job, j);
	j->overdue = loop_timer_new(f->host->loop, on_overdue, j);
	loop_timer_set(j->overdue, deadline_ms + OVERDUE_MS);
	LIST_PUSH(&f->jobs, j);
	f->prepare_count += kind == OPERATION_PREPARE;
	return j;
}

static enum operation_kind kind_of_verb(enum txn_verb verb)
{
	if (verb == TXN_PREPARE)
		return OPERATION_PREPARE;
	return verb == TXN_COMMIT ? OPERATION_COMMIT : OPERATION_ROLLBACK;
}

/* Create the job for a call. A commit is queued for the next batch; other jobs start at once. */
static void start_call(struct file_participant *f, const struct participant_call *call)
{
	enum operation_kind kind = kind_of_verb(call->verb);
	struct file_job *j = new_job(f, kind, call->deadline_ms);

	j->call = call;
	if (kind != OPERATION_COMMIT) {
		start_job(j);
		return;
	}
	*f->last_commit = j;
	f->last_commit = &j->next_commit;
	start_batch(f);
}

/* --- The participant. */

static void *create(const struct participant_host *host, const char *address, struct err *err)
{
	struct file_worker *worker = file_worker_new(host->loop, address, err);
	struct file_participant *f;

	if (worker == NULL)
		return NULL;
	f = mem_zalloc(1, sizeof(*f));
	f->host = host;
	f->worker = worker;
	f->address = mem_copy(address, strlen(address));
	f->last_commit = &f->commits;
	tree_init(&f->prepared);
	return f;
}

/*
 * Return true, and set err, if a thread finds before the deadline that the directory cannot be
 * opened. The check is not repeated once it has succeeded or timed out.
 */
static bool is_missing(void *participant, uint64_t deadline_ms, struct err *err)
{
	struct file_participant *f = participant;
	struct operation *op;

	if (f->was_found || f->has_check_timed_out)
		return false;
	op = new_operation(f, OPERATION_OPEN, /* count of jobs */ 0);
	submit(op);
	f->has_check_timed_out = !file_task_wait(op->task, deadline_ms);
	if (!f->has_check_timed_out) {
		f->was_found = op->stage.dir != NULL;
		err_copy(err, 0, &op->err);
	}
	file_task_abandon(op->task); /* frees op, now or when its thread has finished */
	return !f->has_check_timed_out && !f->was_found;
}

/* Start a call of the coordinator. Only a prepare, a commit and a rollback need any action. */
static void handle_call(void *participant, const struct participant_call *call)
{
	struct file_participant *f = participant;

	if (call->verb != TXN_PREPARE && call->verb != TXN_COMMIT && call->verb != TXN_ROLLBACK) {
		call->on_answer(call->arg, TXN_DONE, ""); /* prepare receives all of the work */
		return;
	}
	/* If the branch is still preparing, stop that job; the rollback starts after it. */
	for (struct file_job *j = f->jobs;
	     j != NULL && call->verb == TXN_ROLLBACK && f->prepare_count > 0; j = j->next)
		if (j->kind == OPERATION_PREPARE && strcmp(j->call->id, call->id) == 0) {
			j->pending_rollback = call;
			if (j->operation != NULL)
				atomic_store(&j->operation->is_stopped, true);
			return;
		}
	start_call(f, call);
}

static void handle_list(void *participant, const struct participant_list *list)
{
	struct file_job *j = new_job(participant, OPERATION_LIST, list->deadline_ms);

	j->list = list;
	start_job(j);
}

/* Ask all operations to stop, wait for each for a limited time, and free the participant. */
static void release(void *participant)
{
	struct file_participant *f = participant;
	uint64_t cancel_ms = clock_now_ms() + CANCEL_MS;

	for (struct file_job *j = f->jobs; j != NULL; j = j->next)
		if (j->operation != NULL)
			atomic_store(&j->operation->is_stopped, true);
	while (f->jobs != NULL) {
		struct file_job *j = f->jobs;

		f->jobs = j->next;
		/*
		 * A prepare only gets the time to kill its validation command. Commits share one
		 * operation, f->batch, which is abandoned below.
		 */
		if (j->operation != NULL && j->kind == OPERATION_PREPARE)
			abandon_operation(j->operation, cancel_ms);
		else if (j->operation != NULL && j->kind != OPERATION_COMMIT)
			abandon_operation(j->operation, j->operation->started_ms + RELEASE_MS);
		free_job(j);
	}
	if (f->batch != NULL)
		abandon_operation(f->batch, f->batch->started_ms + RELEASE_MS);
	file_worker_free(f->worker);
	mem_free(f->address);
	for (struct tree_node *n = tree_first(&f->prepared); n != NULL; n = tree_next(n))
		mem_free(n->value);
	tree_release(&f->prepared);
	mem_free(f);
}

const struct participant_type participant_file = {
	.scheme = "file",
	.has_path = true,
	.capabilities = TXN_CAN_PREPARE | TXN_CAN_LIST,
	.create = create,
	.is_missing = is_missing,
	.call = handle_call,
	.list = handle_list,
	.release = release,
};
