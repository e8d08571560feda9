/*
 * Each lookup is one loop_background job.
 */
#include "net/lookup.h"

#include "base/mem.h"

#include "base/banned.h"

struct lookup_job {
	struct lookup found;
	char *urls;
	lookup_fn *on_found;
	void *arg;
};

static void resolve(void *arg)
{
	struct lookup_job *q = arg;

	q->found.result = address_resolve_urls(span_str(q->urls), &q->found.list, &q->found.err);
}

static void on_resolved(void *arg)
{
	struct lookup_job *q = arg;

	q->on_found(q->arg, &q->found);
	mem_free(q->urls);
	mem_free(q);
}

void lookup_begin(struct loop *loop, struct span urls, uint64_t id, lookup_fn *on_found, void *arg)
{
	struct lookup_job *q = mem_zalloc(1, sizeof(*q));

	q->found.id = id;
	q->urls = mem_copy(urls.data, urls.len);
	q->on_found = on_found;
	q->arg = arg;
	loop_background(loop, resolve, on_resolved, q);
}
