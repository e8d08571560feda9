/*
 * Flushes the file systems after the commands of direct jobs, with one lasting child for the whole
 * server (process/flush).
 *
 * A flush covers the commands that have exited before it begins. Those that exit while it runs
 * share the next one. The child exits when the server has been idle for a moment, because it holds
 * a copy of the server's memory.
 */
#include "base/assert.h"
#include "base/mem.h"
#include "bin/rpc/job/job_private.h"
#include "bin/rpc/job/job_runner.h"

#include "base/banned.h"

/* After this wait, a job gets a child of its own, because the flush before it may never end. */
static constexpr uint64_t PATIENCE_MS = 1000;
static constexpr uint64_t IDLE_MS = 1000;

struct job_flush {
	struct job_table *table;
	struct flush flush;
	enum flush_state state;
	struct loop_poll *poll; /* NULL if the loop does not watch the flush */
	size_t job_count;
};

static void stop_watching(struct job_flush *f)
{
	loop_poll_free(f->poll);
	f->poll = NULL;
}

/* Let the flusher serve the next jobs, if it has served this flush. */
static void vacate_flusher(struct job_flush *f)
{
	struct job_table *t = f->table;

	if (t->flush != f)
		return;
	t->flush = NULL;
	t->flusher_closes_at_ms = loop_now_ms(t->config.loop) + IDLE_MS;
}

static void on_flush_event(void *arg, unsigned events);

static void update(struct job_flush *f)
{
	struct job_table *t = f->table;

	stop_watching(f); /* flush_check may close the descriptor */
	f->state = flush_check(&f->flush);
	if (f->state != FLUSH_RUNNING) {
		vacate_flusher(f);
		job_table_wake(t, JOB_WAKE_NOW);
		return;
	}
	f->poll = loop_poll_new(t->config.loop, f->flush.fd, on_flush_event, f);
	if (f->poll != NULL)
		loop_poll_set(f->poll, LOOP_READABLE);
}

static void on_flush_event(void *arg, unsigned)
{
	update(arg);
}

static bool needs_flush(const struct live_job *j)
{
	return j->phase == JOB_PHASE_RUNNING && j->has_exited && j->flush == NULL;
}

/*
 * Start a flush for a job, and for the other waiting jobs that have the same baseline. A job with
 * another baseline has started before or after a change of a disk, so its verdict may differ.
 */
static void start(struct live_job *first)
{
	struct job_table *t = first->table;
	struct job_flush *f = mem_zalloc(1, sizeof(*f));

	f->table = t;
	f->state = FLUSH_RUNNING;
	for (struct live_job *j = t->jobs; j != NULL; j = j->next) {
		if (needs_flush(j) && flush_baseline_equal(&j->baseline, &first->baseline)) {
			j->flush = f;
			f->job_count++;
		}
	}
	if (t->flush == NULL) {
		t->flush = f;
		flusher_start(&t->flusher, &f->flush, &first->baseline, JOB_SYNC_OPT_OUT);
	} else {
		flush_start(&f->flush, &first->baseline, JOB_SYNC_OPT_OUT);
	}
}

enum flush_state job_flush_check(struct live_job *j)
{
	struct job_table *t = j->table;
	const uint64_t now_ms = loop_now_ms(t->config.loop);
	struct job_flush *f;

	if (j->flush == NULL && t->flush != NULL && now_ms < j->exited_ms + PATIENCE_MS) {
		job_table_wake(t, j->exited_ms + PATIENCE_MS);
		return FLUSH_RUNNING;
	}
	if (j->flush == NULL)
		start(j);
	f = j->flush;
	assert(f != NULL);
	if (f->state != FLUSH_RUNNING)
		return f->state;
	/* A canceled job ends now, so it needs the latest state. */
	if (f->poll == NULL || flush_due_ms(&f->flush) == 0 || j->record.is_canceled)
		update(f);
	job_table_wake(t, now_ms + JOB_RETRY_MS);
	return f->state;
}

void job_flush_leave(struct live_job *j)
{
	struct job_flush *f = j->flush;

	j->flush = NULL;
	if (f == NULL || --f->job_count > 0)
		return;
	stop_watching(f);
	flush_release(&f->flush);
	vacate_flusher(f);
	mem_free(f);
}

void job_flush_advance(struct job_table *t)
{
	if (t->flush != NULL)
		return;
	if (loop_now_ms(t->config.loop) < t->flusher_closes_at_ms)
		job_table_wake(t, t->flusher_closes_at_ms);
	else
		flusher_close(&t->flusher);
}
