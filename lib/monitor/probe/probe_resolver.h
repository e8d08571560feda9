/*
 * Resolves the names of probes, so that one slow name delays no other.
 *
 * net/lookup uses the loop's few pool threads, which a dead name server would occupy for minutes,
 * together with the disk writes queued behind them. Here each name that is being resolved has its
 * own thread, and all requests for that name share it.
 */
#ifndef MONITOR_PROBE_PROBE_RESOLVER_H
#define MONITOR_PROBE_PROBE_RESOLVER_H

#include "net/lookup.h"

enum {
	PROBE_RESOLVER_NAMES_MAX = 1024 /* names that are being resolved at a time */
};

struct probe_resolver;

/* A request, which the caller owns. Zero it, and set on_found and arg. */
struct probe_lookup {
	/*
	 * The addresses have port 0. The result is -EHOSTUNREACH if the name cannot be resolved,
	 * and another error if this process lacks the resources to ask.
	 */
	lookup_fn *on_found;
	void *arg;
	/* private */
	struct probe_lookup *next, **prev_next;
};

/* Create a resolver. It has no threads while it is idle. */
struct probe_resolver *probe_resolver_new(struct loop *loop);

/* Free the resolver without waiting for its threads. All requests must have ended. */
void probe_resolver_free(struct probe_resolver *r);

/*
 * Start resolving host, which is copied. Return 0, after which on_found is called once, later; or a
 * negative errno if threads or descriptors are exhausted.
 */
int probe_resolver_start(struct probe_resolver *r, struct span host, struct probe_lookup *request)
	__attribute__((warn_unused_result));

/* End a request without a callback. It is safe to cancel one that is not in progress. */
void probe_resolver_cancel(struct probe_lookup *request);

#endif
