/*
 * Runs blocking file operations in threads that can be abandoned if the file system hangs. Each
 * directory has its own threads.
 *
 * A task first waits in the queue of its directory. A thread runs it, moves it to the submitter's
 * queue of finished tasks, and wakes the event loop through an eventfd. A thread exits when the
 * queue of its directory is empty.
 */
#include "bin/tpc-coord/participant/file/file_worker.h"

#include <errno.h>
#include <string.h>
#include <sys/eventfd.h>

#include "base/mem.h"
#include "collections/list.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/thread.h"

#include "base/banned.h"

enum {
	THREADS_MAX = 4 /* per path */
};

enum task_state {
	TASK_QUEUED,
	TASK_RUNNING,
	TASK_ABANDONED,
	TASK_FINISHED
};

struct file_task {
	struct file_task *next, **prev_next;
	struct file_worker *worker;
	const struct file_task_type *type;
	void *arg;
	enum task_state state;
};

struct task_queue {
	struct file_task *first, **end;
};

struct path_pool {
	struct path_pool *next, **prev_next;
	char *path;
	struct task_queue queued;
	unsigned thread_count, worker_count;
	pthread_cond_t has_finished;
};

struct file_worker {
	struct path_pool *pool;
	struct task_queue finished;
	int event_fd;
	struct loop_poll *poll;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards pools, queues and states */
static struct path_pool *pools;

static void enqueue(struct task_queue *q, struct file_task *t)
{
	t->next = NULL;
	t->prev_next = q->end;
	*q->end = t;
	q->end = &t->next;
}

static void dequeue(struct task_queue *q, struct file_task *t)
{
	if (t->next == NULL)
		q->end = t->prev_next;
	LIST_UNLINK(t);
}

/* Return the thread pool for a path, and create it if there is none. The caller holds the lock. */
static struct path_pool *open_pool(const char *path)
{
	pthread_condattr_t monotonic;
	struct path_pool *p;

	for (p = pools; p != NULL; p = p->next)
		if (strcmp(p->path, path) == 0)
			return p;
	p = mem_zalloc(1, sizeof(*p));
	p->path = mem_copy(path, strlen(path));
	p->queued.end = &p->queued.first;
	pthread_condattr_init(&monotonic);
	pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
	pthread_cond_init(&p->has_finished, &monotonic);
	pthread_condattr_destroy(&monotonic);
	LIST_PUSH(&pools, p);
	return p;
}

static void free_if_unused(struct path_pool *p)
{
	if (p->thread_count > 0 || p->worker_count > 0)
		return;
	LIST_UNLINK(p);
	pthread_cond_destroy(&p->has_finished);
	mem_free(p->path);
	mem_free(p);
}

static void discard(struct file_task *t)
{
	t->type->discard(t->arg);
	mem_free(t);
}

/* The body of a thread: run the pool's queued tasks until none is left. */
static void *run_tasks(void *arg)
{
	struct path_pool *p = arg;
	struct file_task *t;

	pthread_mutex_lock(&lock);
	while ((t = p->queued.first) != NULL) {
		dequeue(&p->queued, t);
		t->state = TASK_RUNNING;
		pthread_mutex_unlock(&lock);
		t->type->run(t->arg);
		pthread_mutex_lock(&lock);
		if (t->state == TASK_ABANDONED) {
			discard(t);
			continue;
		}
		t->state = TASK_FINISHED;
		enqueue(&t->worker->finished, t);
		(void)eventfd_write(t->worker->event_fd, 1); /* the counter cannot overflow */
		pthread_cond_broadcast(&p->has_finished);
	}
	p->thread_count--;
	free_if_unused(p);
	pthread_mutex_unlock(&lock);
	return NULL;
}

/* Deliver one task. The descriptor stays readable while there are more. */
static void on_finished(void *arg, unsigned events)
{
	struct file_worker *w = arg;
	struct file_task *t;
	eventfd_t count;

	(void)events;
	pthread_mutex_lock(&lock);
	t = w->finished.first;
	if (t != NULL)
		dequeue(&w->finished, t);
	if (w->finished.first == NULL)
		(void)eventfd_read(w->event_fd, &count); /* fails only if it is already zero */
	pthread_mutex_unlock(&lock);
	if (t != NULL)
		t->type->done(t->arg);
	mem_free(t);
}

struct file_worker *file_worker_new(struct loop *loop, const char *path, struct err *err)
{
	struct file_worker *w = mem_zalloc(1, sizeof(*w));

	w->event_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (w->event_fd >= 0)
		w->poll = loop_poll_new(loop, w->event_fd, on_finished, w);
	if (w->poll == NULL) {
		err_set_errno(err, w->event_fd < 0 ? -errno : -ENOMEM);
		fd_release(w->event_fd);
		mem_free(w);
		return NULL;
	}
	loop_poll_set(w->poll, LOOP_READABLE);
	w->finished.end = &w->finished.first;
	pthread_mutex_lock(&lock);
	w->pool = open_pool(path);
	w->pool->worker_count++;
	pthread_mutex_unlock(&lock);
	return w;
}

void file_worker_free(struct file_worker *w)
{
	pthread_mutex_lock(&lock);
	w->pool->worker_count--;
	free_if_unused(w->pool);
	pthread_mutex_unlock(&lock);
	loop_poll_free(w->poll);
	fd_release(w->event_fd);
	mem_free(w);
}

struct file_task *file_worker_submit(struct file_worker *w, const struct file_task_type *type,
				     void *arg)
{
	struct file_task *t = mem_alloc(sizeof(*t));
	pthread_t thread;
	bool needs_thread;

	*t = (struct file_task){ .worker = w, .type = type, .arg = arg, .state = TASK_QUEUED };
	pthread_mutex_lock(&lock);
	enqueue(&w->pool->queued, t);
	needs_thread = w->pool->thread_count < THREADS_MAX;
	w->pool->thread_count += needs_thread ? 1 : 0;
	pthread_mutex_unlock(&lock);
	if (!needs_thread)
		return t; /* one of the running threads will take the task */
	if (thread_start(&thread, NULL, run_tasks, w->pool) == 0)
		pthread_detach(thread);
	else
		(void)run_tasks(w->pool); /* blocking is better than leaving a commit unfinished */
	return t;
}

bool file_task_wait(struct file_task *t, uint64_t deadline_ms)
{
	uint64_t now_ms = clock_now_ms();
	const struct timespec due = clock_deadline(deadline_ms > now_ms ? deadline_ms - now_ms : 0);
	bool is_finished;
	int r = 0;

	pthread_mutex_lock(&lock);
	while (t->state != TASK_FINISHED && r == 0)
		r = pthread_cond_timedwait(&t->worker->pool->has_finished, &lock, &due);
	is_finished = t->state == TASK_FINISHED;
	pthread_mutex_unlock(&lock);
	return is_finished;
}

void file_task_abandon(struct file_task *t)
{
	struct file_worker *w = t->worker;

	pthread_mutex_lock(&lock);
	if (t->state == TASK_RUNNING) {
		t->state = TASK_ABANDONED;
	} else {
		dequeue(t->state == TASK_QUEUED ? &w->pool->queued : &w->finished, t);
		discard(t);
	}
	pthread_mutex_unlock(&lock);
}
