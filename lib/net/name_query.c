/*
 * Resolves host names in a background thread, and makes a descriptor readable when the result is
 * ready.
 *
 * getaddrinfo cannot be interrupted, so the thread may still be running when the caller abandons a
 * query. The caller and the thread therefore share the query, and whichever finishes last frees it.
 */
#include "net/name_query.h"

#include <errno.h>
#include <stdatomic.h>
#include <sys/eventfd.h>

#include "base/mem.h"
#include "os/fd.h"
#include "os/thread.h"

#include "base/banned.h"

enum {
	STACK_BYTES = 512 << 10
};

struct name_query {
	pthread_t thread;
	atomic_int references, result;
	int fd; /* an eventfd, readable once result is set */
	struct address_list list;
	struct err err;
	char *urls;
};

static void release(struct name_query *q)
{
	if (atomic_fetch_sub(&q->references, 1) > 1)
		return;
	fd_release(q->fd);
	mem_free(q->urls);
	mem_free(q);
}

static void *resolve(void *arg)
{
	struct name_query *q = arg;
	int r;

	errno = 0;
	r = address_resolve_urls(span_str(q->urls), &q->list, &q->err);
	if (r < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOMEM))
		r = err_set_errno(&q->err, -errno);
	q->result = r;
	(void)eventfd_write(q->fd, 1); /* the counter cannot overflow */
	release(q);
	return NULL;
}

int name_query_start(struct name_query **out, struct span urls)
{
	struct name_query *q = mem_zalloc(1, sizeof(*q));
	pthread_attr_t attributes;
	int r;

	atomic_init(&q->references, 2); /* the caller and the thread */
	atomic_init(&q->result, -EINPROGRESS);
	q->urls = mem_copy(urls.data, urls.len);
	(void)pthread_attr_init(&attributes); /* these calls cannot fail with valid arguments */
	(void)pthread_attr_setstacksize(&attributes, STACK_BYTES);
	q->fd = eventfd(0, EFD_CLOEXEC);
	r = q->fd < 0 ? -errno : thread_start(&q->thread, &attributes, resolve, q);
	(void)pthread_attr_destroy(&attributes);
	if (r < 0) {
		q->references = 1; /* the thread has not started */
		release(q);
		return r;
	}
	*out = q;
	return q->fd;
}

int name_query_result(const struct name_query *q, struct address_list *list, struct err *err)
{
	int r = q->result;

	if (r == 0)
		*list = q->list;
	return r == 0 || r == -EINPROGRESS ? r : err_copy(err, r, &q->err);
}

void name_query_free(struct name_query *q)
{
	/* Neither call can fail, and a thread that has a result is about to return. */
	if (q->result == -EINPROGRESS)
		(void)pthread_detach(q->thread);
	else
		(void)pthread_join(q->thread, NULL);
	release(q);
}
