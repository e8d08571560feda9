/*
 * Performs the network part of a health check: it contacts the target URL, and follows any chain of
 * HTTP redirects. All IP addresses of each URL are tried in parallel. This module is private to
 * probe.c, which enforces the timeout.
 */
#ifndef HBMON_PROBE_PROBE_CHAIN_H
#define HBMON_PROBE_PROBE_CHAIN_H

#include "net/http/http_loop.h"
#include "net/resolver.h"
#include "bin/hbmon/probe/probe_result.h"
#include "bin/hbmon/probe/probe_spec.h"

struct probe_chain;

struct probe_chain_config {
	struct loop *loop;
	struct resolver *resolver;
	struct http_loop *http; /* if NULL, an HTTP target is left unchecked */
	const struct probe_spec *spec; /* must outlive the chain */
	int fd_max; /* the highest descriptor that a connection may use */
	loop_fn *on_done; /* may free the chain */
	void *arg;
};

/* Start the requests. on_done is called later, unless the chain is done already. */
struct probe_chain *probe_chain_start(const struct probe_chain_config *config);

/* Return whether every request has ended, or one server of a PostgreSQL URL has passed. */
bool probe_chain_is_done(const struct probe_chain *c);

/*
 * Free the chain, and store its result, without took_us. Unfinished requests count as timed out.
 * The only warning is CAUSE_PARTIAL.
 */
void probe_chain_finish(struct probe_chain *c, struct probe_result *out);

#endif
