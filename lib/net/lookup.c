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
	struct lookup_job *job = arg;
	struct lookup found = *result;

	found.id = job->id;
	loop_release_hold(job->loop);
	job->on_found(job->arg, &found);
	resolver_free(job->resolver);
	mem_free(job);
}

static void report_start_error(void *arg)
{
	struct lookup_job *job = arg;
	struct lookup found = { .id = 0 };

	found.result = err_set_errno(&found.err, job->start_error);
	(void)err_wrap(&found.err, 0, "cannot start a name lookup");
	loop_timer_free(job->timer);
	on_resolved(job, &found);
}

void lookup_begin(struct loop *loop, struct span urls, uint64_t id, lookup_fn *on_found, void *arg)
{
	struct lookup_job *job = mem_zalloc(1, sizeof(*job));

	job->loop = loop;
	job->resolver = resolver_new(loop);
	job->request = (struct resolver_request){ .on_found = on_resolved, .arg = job };
	job->id = id;
	job->on_found = on_found;
	job->arg = arg;
	loop_hold(loop);
	job->start_error = resolver_start(job->resolver, urls, &job->request);
	if (job->start_error < 0) { /* on_found must not run before this function returns */
		job->timer = loop_timer_new(loop, report_start_error, job);
		loop_timer_set(job->timer, 0);
	}
}
