/*
 * One look at a service: does it accept a connection, answer a ping or a request, or does a command
 * say that it is well? On the loop, and never longer than it may.
 *
 *	c = probe_new(loop, "tcp://db1:5432", 3000, on_done, me, &err);
 *	probe_start(c);                      // again only when on_done was called
 */
#ifndef MONITOR_PROBE_H
#define MONITOR_PROBE_H

#include "base/err.h"
#include "cli/nagios.h"
#include "net/loop.h"

struct probe;

struct probe_result {
	enum nagios state; /* NAGIOS_UNKNOWN: it says nothing of the service */
	uint64_t took_us;
	const char *text; /* one line */
};

typedef void probe_fn(void *arg, const struct probe_result *result);

/* NULL for a target that is none. The text stays the caller's. */
struct probe *probe_new(struct loop *loop, const char *target, uint64_t timeout_ms,
			probe_fn *on_done, void *arg, struct err *err);

/* on_done is called once, later. */
void probe_start(struct probe *c);

/* Not in on_done, and not while the loop has background work. NULL is fine. */
void probe_free(struct probe *c);

#endif
