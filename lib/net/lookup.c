/*
 * Resolves a host name without blocking the event loop, and passes the addresses to a callback.
 *
 * Each lookup creates a private resolver (net/resolver), makes one request, and then frees the
 * resolver.
 */
#include "net/lookup.h"

#include "base/mem.h"
#include "net/loop_hold.h"

#include "base/banned.h"

struct lookup_job {
	struct loop *loop;
	struct resolver *resolver;
	struct resolver_request request;
	uint64_t id;
	int start_error;
	struct loop_timer *timer; /* reports start_error */
	lookup_fn *on_found;
	void *arg;
};

static void on_resolved(void *arg, const struct lookup *result)
{
	struct lookup_job *q = arg;
	struct lookup found = *result;

	found.id = q->id;
	loop_release_hold(q->loop);
	q->on_found(q->arg, &found);
	resolver_free(q->resolver);
	mem_free(q);
}

static void report_start_error(void *arg)
{
	struct lookup_job *q = arg;
	struct lookup found = { .id = 0 };

	found.result = err_set_errno(&found.err, q->start_error);
	(void)err_wrap(&found.err, 0, "cannot start a name lookup");
	loop_timer_free(q->timer);
	on_resolved(q, &found);
}

void lookup_begin(struct loop *loop, struct span urls, uint64_t id, lookup_fn *on_found, void *arg)
{
	struct lookup_job *q = mem_zalloc(1, sizeof(*q));

	q->loop = loop;
	q->resolver = resolver_new(loop);
	q->request = (struct resolver_request){ .on_found = on_resolved, .arg = q };
	q->id = id;
	q->on_found = on_found;
	q->arg = arg;
	loop_hold(loop);
	q->start_error = resolver_start(q->resolver, urls, &q->request);
	if (q->start_error < 0) { /* on_found must not run before this function returns */
		q->timer = loop_timer_new(loop, report_start_error, q);
		loop_timer_set(q->timer, 0);
	}
}
