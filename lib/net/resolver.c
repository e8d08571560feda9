/*
 * Resolves host names for an event loop. Concurrent requests for the same name share one query.
 *
 * Each name that is being resolved has a job, which holds the running query (net/name_query) and
 * the list of requests that wait for its result.
 */
#include "net/resolver.h"

#include <errno.h>

#include "base/mem.h"
#include "collections/list.h"
#include "net/name_query.h"

#include "base/banned.h"

struct job {
	struct job *next, **prev_next;
	struct resolver *owner;
	struct resolver_request *requests;
	struct loop_poll *poll;
	struct name_query *query;
	char *urls;
};

struct resolver {
	struct loop *loop;
	struct job *jobs;
	size_t count;
};

static void unlink_job(struct job *j)
{
	LIST_UNLINK(j);
	j->owner->count--;
	loop_poll_free(j->poll);
	name_query_free(j->query);
	mem_free(j->urls);
}

/* Pass the result of a job's query to every request that waits for it, and free the job. */
static void on_resolved(void *arg, unsigned events)
{
	struct job *j = arg;
	struct lookup found = { .id = 0 };

	(void)events;
	found.result = name_query_result(j->query, &found.list, &found.err);
	unlink_job(j);
	while (j->requests != NULL) {
		struct resolver_request *request = j->requests;

		resolver_cancel(request); /* removes it from j->requests */
		request->on_found(request->arg, &found);
	}
	mem_free(j);
}

/*
 * Start a query for urls, and add its job to the resolver. Return 0, the error of name_query_start,
 * or -ENOSPC if the loop cannot poll the query's descriptor.
 */
static int start_job(struct resolver *r, struct span urls, struct job **out)
{
	struct job *j = mem_zalloc(1, sizeof(*j));
	int fd = name_query_start(&j->query, urls);

	if (fd >= 0)
		j->poll = loop_poll_new(r->loop, fd, on_resolved, j);
	if (j->poll == NULL) {
		if (fd >= 0)
			name_query_free(j->query);
		mem_free(j);
		return fd < 0 ? fd : -ENOSPC;
	}
	j->owner = r;
	j->urls = mem_copy(urls.data, urls.len);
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

		unlink_job(j);
		mem_free(j);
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

size_t resolver_abandoned(const struct resolver *r)
{
	size_t count = 0;

	for (const struct job *j = r->jobs; j != NULL; j = j->next)
		count += j->requests == NULL;
	return count;
}
