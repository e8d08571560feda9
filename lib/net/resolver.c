/*
 * getaddrinfo cannot be interrupted, so a job belongs to both the loop and its thread, and the last
 * of the two to finish frees it.
 */
#include "net/resolver.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/eventfd.h>

#include "base/mem.h"
#include "collections/list.h"
#include "os/fd.h"
#include "os/thread.h"

#include "base/banned.h"

enum {
	STACK_BYTES = 512 << 10
};

struct job {
	struct job *next, **prev_next;
	struct resolver *owner;
	struct resolver_request *requests;
	struct loop_poll *poll;
	pthread_t thread;
	atomic_int references;
	int fd; /* an eventfd, readable once found is set */
	struct lookup found;
	char *urls;
};

struct resolver {
	struct loop *loop;
	struct job *jobs;
	size_t count;
};

static void release_job(struct job *j)
{
	if (atomic_fetch_sub(&j->references, 1) > 1)
		return;
	(void)fd_close(j->fd); /* it holds no data */
	mem_free(j->urls);
	mem_free(j);
}

static void *resolve(void *arg)
{
	struct job *j = arg;

	errno = 0;
	j->found.result = address_resolve_urls(span_str(j->urls), &j->found.list, &j->found.err);
	if (j->found.result < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOMEM))
		j->found.result = err_set_errno(&j->found.err, -errno);
	(void)eventfd_write(j->fd, 1); /* the counter cannot overflow */
	release_job(j);
	return NULL;
}

static void unlink_job(struct job *j)
{
	LIST_UNLINK(j);
	j->owner->count--;
	loop_poll_free(j->poll);
}

static void on_resolved(void *arg, unsigned events)
{
	struct job *j = arg;

	(void)events;
	(void)pthread_join(j->thread, NULL); /* the thread is about to return */
	unlink_job(j);
	while (j->requests != NULL) {
		struct resolver_request *request = j->requests;

		resolver_cancel(request);
		request->on_found(request->arg, &j->found);
	}
	release_job(j);
}

/* Start the job's thread with all signals blocked. Return 0 or a negative errno. */
static int start_thread(struct job *j)
{
	pthread_attr_t attributes;
	int r;

	(void)pthread_attr_init(&attributes); /* these calls cannot fail with valid arguments */
	(void)pthread_attr_setstacksize(&attributes, STACK_BYTES);
	r = thread_start(&j->thread, &attributes, resolve, j);
	(void)pthread_attr_destroy(&attributes);
	return r;
}

static int start_job(struct resolver *r, struct span urls, struct job **out)
{
	int fd = eventfd(0, EFD_CLOEXEC), error;
	struct job *j;

	if (fd < 0)
		return -errno;
	j = mem_zalloc(1, sizeof(*j));
	j->owner = r;
	j->fd = fd;
	atomic_init(&j->references, 2);
	j->urls = mem_copy(urls.data, urls.len);
	j->poll = loop_poll_new(r->loop, fd, on_resolved, j);
	error = j->poll == NULL ? -ENOSPC : start_thread(j);
	if (error < 0) {
		loop_poll_free(j->poll);
		(void)fd_close(fd); /* it holds no data */
		mem_free(j->urls);
		mem_free(j);
		return error;
	}
	loop_poll_set(j->poll, LOOP_READABLE);
	LIST_PUSH(&r->jobs, j);
	r->count++;
	*out = j;
	return 0;
}

struct resolver *resolver_new(struct loop *loop)
{
	struct resolver *r = mem_zalloc(1, sizeof(*r));

	r->loop = loop;
	return r;
}

void resolver_free(struct resolver *r)
{
	while (r->jobs != NULL) {
		struct job *j = r->jobs;

		(void)pthread_detach(j->thread); /* cannot fail for a joinable thread */
		unlink_job(j);
		release_job(j);
	}
	mem_free(r);
}

int resolver_start(struct resolver *r, struct span urls, struct resolver_request *request)
{
	struct job *j = r->jobs;
	int error = 0;

	while (j != NULL && !span_equal(span_str(j->urls), urls))
		j = j->next;
	if (j == NULL)
		error = r->count < RESOLVER_NAMES_MAX ? start_job(r, urls, &j) : -EAGAIN;
	if (j != NULL)
		LIST_PUSH(&j->requests, request);
	return error;
}

void resolver_cancel(struct resolver_request *request)
{
	if (request->prev_next != NULL)
		LIST_UNLINK(request);
	request->prev_next = NULL;
}
