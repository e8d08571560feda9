/*
 * Work on many things in parallel with results in the order in which they came in. The caller's
 * thread feeds and receives; `work` runs on the pool's threads, `done` on the caller's, in the
 * order of submission. A bounded window of jobs is in flight, whose memory the pool owns.
 *
 *	struct thread_pool *p = thread_pool_open(&config);
 *	while (more) {
 *		struct job *j = thread_pool_job(p);     // may first deliver finished ones
 *		fill *j
 *		thread_pool_submit(p);
 *	}
 *	thread_pool_drain(p);
 *	thread_pool_free(p);
 *
 * With one thread there are none: work runs in thread_pool_submit. Threads are started as work
 * comes in.
 */
#ifndef OS_THREAD_POOL_H
#define OS_THREAD_POOL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
	LIMIT_JOBS = 256 /* threads of a pool */
};

/* Called with the context, the job, and the number of the thread, 0 to threads - 1. */
typedef void thread_pool_work(void *context, void *job, unsigned thread);
typedef void thread_pool_done(void *context, void *job);

/* Called on the caller's thread when it has waited a while for the oldest job: time to flush. */
typedef void thread_pool_idle(void *context);

struct thread_pool_config {
	unsigned threads; /* 1 to LIMIT_JOBS */
	bool finishes_itself; /* work calls thread_pool_finish for each job that it has */
	size_t window; /* jobs in flight, at least 1 */
	size_t job_size; /* bytes of one job */
	thread_pool_work *work;
	thread_pool_done *done;
	thread_pool_idle *idle; /* may be NULL */
	void *context;
};

/* As many as were asked for, or, for 0, as there are processors that may be used. */
unsigned thread_pool_threads(uint64_t wanted);

struct thread_pool;

struct thread_pool *thread_pool_open(const struct thread_pool_config *config);

/* The number of its threads. */
unsigned thread_pool_size(const struct thread_pool *p);

/*
 * The next free job, zeroed the first time and afterwards as `done` left it. Waits while the window
 * is full.
 */
void *thread_pool_job(struct thread_pool *p);

/* Hands the job that thread_pool_job gave to the workers. */
void thread_pool_submit(struct thread_pool *p);

/*
 * For work that does several jobs together, on its thread: another job where one waits, else NULL;
 * and a job that is finished, before work returns.
 */
void *thread_pool_try_next(struct thread_pool *p);
void thread_pool_finish(struct thread_pool *p, void *job);

/*
 * For work that prepares what comes later: a job that nobody has taken yet, each one once and in
 * their order, or NULL where there is none among the next `distance`. Another thread may begin with
 * it at any time, but `done` does not see it before the caller has finished its own.
 */
const void *thread_pool_peek_ahead(struct thread_pool *p, size_t distance);

/* Waits for all that were submitted and delivers them. */
void thread_pool_drain(struct thread_pool *p);

/*
 * Ends the threads; jobs that were not drained are dropped once the running ones end. NULL is fine.
 */
void thread_pool_free(struct thread_pool *p);

#endif
