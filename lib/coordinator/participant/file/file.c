/*
 * The file:DIR participant, which changes files in a directory. File operations block, so they run
 * in worker threads; file_stage.c implements them.
 */
#include <limits.h>
#include <stdatomic.h>
#include <string.h>

#include "base/mem.h"
#include "collections/list.h"
#include "collections/tree.h"
#include "coordinator/participant/file/file_stage.h"
#include "coordinator/participant/participant.h"
#include "os/clock.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	OVERDUE_MS = 1000, /* a prepare stops itself this long after its deadline */
	COMMITS_MAX = 500 /* per batch */
};

/* Commits that share their syncs. One batch runs at a time, and later commits form the next. */
struct commit_batch {
	struct file_job *jobs[COMMITS_MAX];
	struct file_commit commits[COMMITS_MAX];
	size_t count;
};

struct file_participant {
	const struct participant_host *host;
	char dir[PATH_MAX]; /* absolute, because locks refer to it */
	struct commit_batch *batch; /* the running batch, or NULL */
	struct file_job *commits, **last_commit; /* queue for the next batch */
	struct file_job *jobs; /* all unfinished jobs */
	size_t prepares; /* number of prepares among them */
};

struct file_job {
	struct file_participant *owner;
	struct file_job *next, **prev_next;
	const struct participant_call *call; /* exactly one of call and list is set */
	const struct participant_list *list;
	const struct participant_call *after; /* a rollback that waits for this job to stop */
	struct file_job *next_commit;
	atomic_bool is_stopped;
	unsigned attempts; /* that found a file locked */
	struct loop_timer *retry; /* created on the first retry */
	enum txn_answer answer;
	struct tree ids; /* result of a list */
	struct err err;
};

static void *create(const struct participant_host *host, const char *address, struct err *err)
{
	struct file_participant *f = mem_zalloc(1, sizeof(*f));

	if (file_stage_init(address, f->dir, err) < 0) {
		err_wrap(err, 0, "%s", address);
		mem_free(f);
		return NULL;
	}
	f->host = host;
	f->last_commit = &f->commits;
	return f;
}

static void add_id(void *arg, struct span id)
{
	(void)tree_add(arg, id);
}

/* The rollback at the deadline normally stops a prepare, but not while the loop shuts down. */
static bool is_canceled(void *arg)
{
	struct file_job *j = arg;
	uint64_t now_ms = clock_now_ms();

	return atomic_load(&j->is_stopped) ||
	       (now_ms > j->call->deadline_ms && now_ms - j->call->deadline_ms > OVERDUE_MS);
}

static enum txn_answer prepare(const struct file_stage *stage, struct span text, struct err *err)
{
	struct arena arena = ARENA_INIT;
	struct file_changes changes;
	enum txn_answer answer = TXN_REFUSED;

	if (file_changes_read(&changes, text, &arena, err) == 0)
		answer = file_stage_prepare(stage, &changes, err);
	arena_release(&arena);
	return answer;
}

static void work(void *arg)
{
	struct file_job *j = arg;
	struct file_stage stage = { .dir = j->owner->dir,
				    .cancel = { is_canceled, j },
				    .hides_credentials = j->owner->host->hides_credentials };

	if (j->list != NULL) {
		j->answer = file_stage_list(stage.dir, add_id, &j->ids, &j->err) < 0 ? TXN_UNKNOWN
										     : TXN_DONE;
		return;
	}
	stage.id = j->call->id;
	stage.sources = j->call->sources;
	switch (j->call->verb) {
	case TXN_PREPARE:
		j->answer = prepare(&stage, j->call->work, &j->err);
		break;
	case TXN_ROLLBACK:
		j->answer = file_stage_rollback(&stage, &j->err);
		break;
	case TXN_WORK:
	case TXN_COMMIT: /* see commit_batch */
	case TXN_COMMIT_ALONE:
	case TXN_INQUIRE:
	case TXN_FORGET:
		j->answer = TXN_DONE;
		break;
	}
}

static void start(struct file_participant *f, const struct participant_call *call,
		  const struct participant_list *list);

static void free_job(struct file_job *j)
{
	loop_timer_free(j->retry);
	tree_release(&j->ids);
	mem_free(j);
}

static void finish(struct file_job *j)
{
	LIST_UNLINK(j);
	j->owner->prepares -= j->call != NULL && j->call->verb == TXN_PREPARE;
	if (j->list != NULL) {
		for (struct tree_node *n = tree_first_from(&j->ids, j->list->prefix);
		     n != NULL && span_starts(tree_key(n), j->list->prefix); n = tree_next(n))
			j->list->on_branch(j->list->arg, tree_key(n));
		j->list->on_end(j->list->arg, j->answer, j->err.text);
	} else {
		if (j->after != NULL)
			start(j->owner, j->after, NULL);
		j->call->on_answer(j->call->arg, j->answer, j->err.text);
	}
	free_job(j);
}

static void end(void *arg);

static void on_retry(void *arg)
{
	struct file_job *j = arg;

	if (atomic_load(&j->is_stopped))
		finish(j);
	else
		loop_work(j->owner->host->loop, work, end, j);
}

/*
 * Finish a job, unless it is a prepare that found a file locked. That is retried until the
 * deadline, much as a database waits for a row lock.
 */
static void end(void *arg)
{
	struct file_job *j = arg;
	struct loop *loop = j->owner->host->loop;
	uint64_t again_ms = loop_now_ms(loop) + FILE_STAGE_RETRY_MS;

	if (j->call == NULL || j->call->verb != TXN_PREPARE || j->answer != TXN_UNKNOWN) {
		finish(j);
		return;
	}
	j->answer = TXN_REFUSED;
	if (atomic_load(&j->is_stopped) || again_ms >= j->call->deadline_ms) {
		finish(j);
		return;
	}
	if (++j->attempts == FILE_STAGE_WARNING_ATTEMPT)
		log_warning("%s: waiting for %s", j->owner->dir, j->err.text);
	if (j->retry == NULL)
		j->retry = loop_timer_new(loop, on_retry, j);
	loop_timer_set(j->retry, again_ms);
}

/* --- Commits. */

static void commit_batch(void *arg)
{
	struct file_participant *f = arg;

	file_stage_commit(f->dir, f->batch->commits, f->batch->count);
}

static void start_batch(struct file_participant *f);

static void end_batch(void *arg)
{
	struct file_participant *f = arg;
	struct commit_batch *b = f->batch;

	f->batch = NULL;
	start_batch(f);
	for (size_t i = 0; i < b->count; i++) {
		b->jobs[i]->answer = b->commits[i].answer;
		b->jobs[i]->err = b->commits[i].err;
		finish(b->jobs[i]);
	}
	mem_free(b);
}

static void start_batch(struct file_participant *f)
{
	struct commit_batch *b;

	if (f->batch != NULL || f->commits == NULL)
		return;
	b = f->batch = mem_zalloc(1, sizeof(*b));
	while (f->commits != NULL && b->count < COMMITS_MAX) {
		struct file_job *j = f->commits;

		f->commits = j->next_commit;
		b->jobs[b->count] = j;
		b->commits[b->count++] = (struct file_commit){ .id = j->call->id,
							       .directory = j->call->evidence,
							       .is_first = j->call->attempt == 1 };
	}
	if (f->commits == NULL)
		f->last_commit = &f->commits;
	loop_work(f->host->loop, commit_batch, end_batch, f);
}

static void start(struct file_participant *f, const struct participant_call *call,
		  const struct participant_list *list)
{
	struct file_job *j = mem_zalloc(1, sizeof(*j));

	j->owner = f;
	LIST_PUSH(&f->jobs, j);
	f->prepares += call != NULL && call->verb == TXN_PREPARE;
	j->call = call;
	j->list = list;
	tree_init(&j->ids);
	if (call == NULL || call->verb != TXN_COMMIT) {
		loop_work(f->host->loop, work, end, j);
		return;
	}
	*f->last_commit = j;
	f->last_commit = &j->next_commit;
	start_batch(f);
}

static void handle_call(void *participant, const struct participant_call *call)
{
	struct file_participant *f = participant;

	if (call->verb == TXN_WORK) { /* prepare receives all of the work */
		call->on_answer(call->arg, TXN_DONE, "");
		return;
	}
	for (struct file_job *j = f->jobs;
	     j != NULL && call->verb == TXN_ROLLBACK && f->prepares > 0; j = j->next)
		if (j->call != NULL && strcmp(j->call->id, call->id) == 0) {
			j->after = call;
			atomic_store(&j->is_stopped, true);
			return;
		}
	start(f, call, NULL);
}

static void handle_list(void *participant, const struct participant_list *list)
{
	start(participant, NULL, list);
}

/* The loop has already waited for its threads, so any remaining jobs are waiting for locks. */
static void release(void *participant)
{
	struct file_participant *f = participant;

	while (f->jobs != NULL) {
		struct file_job *next = f->jobs->next;

		free_job(f->jobs);
		f->jobs = next;
	}
	mem_free(f);
}

const struct participant_type participant_file = {
	.scheme = "file",
	.has_path = true,
	.capabilities = TXN_CAN_PREPARE | TXN_CAN_LIST,
	.create = create,
	.call = handle_call,
	.list = handle_list,
	.release = release,
};
