/*
 * Establishes a database connection in a thread, and reports the result on the event loop.
 *
 * All steps run in one thread, because libmariadb's coroutine must not move between threads. A
 * lookup cannot be interrupted, so the last of the loop and the thread frees a cancelled dial.
 */
#include "net/sql/sql_dial.h"

#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/eventfd.h>

#include "base/mem.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/thread.h"

#include "base/banned.h"

enum {
	STEP_MS = 250 /* a step that takes longer is presumed to wait for a name server */
};

struct sql_dial {
	const struct sql_dial_ops *ops;
	void *arg;
	pthread_t thread;
	struct loop_poll *poll;
	int done_fd, cancel_fd; /* eventfds */
	atomic_int references;
	_Atomic uint64_t step_started_ms; /* 0 between steps */
};

static void free_dial(struct sql_dial *d)
{
	(void)fd_close(d->done_fd); /* neither descriptor holds data */
	(void)fd_close(d->cancel_fd);
	mem_free(d);
}

static void release(struct sql_dial *d)
{
	if (atomic_fetch_sub(&d->references, 1) > 1)
		return;
	d->ops->discard(d->arg);
	free_dial(d);
}

static void *run_steps(void *arg)
{
	struct sql_dial *d = arg;
	const struct sql_wait wait = { .deadline_ms = UINT64_MAX,
				       .wake_fd = d->cancel_fd,
				       .busy_since_ms = &d->step_started_ms };

	d->step_started_ms = clock_now_ms();
	d->ops->connect(d->arg, &wait);
	d->step_started_ms = 0;
	(void)eventfd_write(d->done_fd, 1); /* the counter cannot overflow */
	release(d);
	return NULL;
}

static void on_thread_done(void *arg, unsigned events)
{
	struct sql_dial *d = arg;
	loop_fn *on_done = d->ops->on_done;
	void *done_arg = d->arg;

	(void)events;
	(void)pthread_join(d->thread, NULL); /* the thread is about to return */
	loop_poll_free(d->poll);
	free_dial(d);
	on_done(done_arg);
}

struct sql_dial *sql_dial_start(struct loop *loop, const struct sql_dial_ops *ops, void *arg)
{
	struct sql_dial *d = mem_zalloc(1, sizeof(*d));

	d->ops = ops;
	d->arg = arg;
	atomic_init(&d->references, 2);
	d->done_fd = eventfd(0, EFD_CLOEXEC);
	d->cancel_fd = eventfd(0, EFD_CLOEXEC);
	if (d->done_fd >= 0 && d->cancel_fd >= 0)
		d->poll = loop_poll_new(loop, d->done_fd, on_thread_done, d);
	if (d->poll == NULL || thread_start(&d->thread, NULL, run_steps, d) < 0) {
		loop_poll_free(d->poll);
		free_dial(d);
		return NULL;
	}
	loop_poll_set(d->poll, LOOP_READABLE);
	return d;
}

/* Let an ordinary step finish, so that the process does not exit while the thread uses OpenSSL. */
void sql_dial_cancel(struct sql_dial *d)
{
	struct pollfd done = { .fd = d->done_fd, .events = POLLIN };
	uint64_t started_ms = d->step_started_ms;
	bool is_blocked = started_ms != 0 && clock_now_ms() - started_ms >= STEP_MS;

	loop_poll_free(d->poll);
	(void)eventfd_write(d->cancel_fd, 1); /* the counter cannot overflow */
	if (!is_blocked && poll(&done, 1, STEP_MS) > 0)
		(void)pthread_join(d->thread, NULL); /* neither call fails for a joinable thread */
	else
		(void)pthread_detach(d->thread);
	release(d);
}
