/*
 * An asynchronous health check with a timeout: a TCP connection, a ping, an HTTP request or a shell
 * command.
 *
 *	c = probe_new(loop, "tcp://db1:5432", 3000, on_done, me, &err);
 *	probe_start(c);                      // call again only after on_done
 */
#ifndef MONITOR_PROBE_H
#define MONITOR_PROBE_H

#include "base/err.h"
#include "cli/nagios.h"
#include "net/loop.h"

struct probe;

struct probe_result {
	enum nagios state; /* NAGIOS_UNKNOWN if the check was inconclusive */
	uint64_t took_us;
	const char *text; /* one line; valid only during the callback */
};

typedef void probe_fn(void *arg, const struct probe_result *result);

/*
 * Create a probe. target must outlive it. Return NULL and set err if the target is invalid or the
 * HTTP client cannot be created.
 */
struct probe *probe_new(struct loop *loop, const char *target, uint64_t timeout_ms,
			probe_fn *on_done, void *arg, struct err *err);

/* Start a check. on_done is called once: later, or immediately if a command cannot be started. */
void probe_start(struct probe *c);

/*
 * Free the probe, which may be NULL. Do not call this from on_done, or while the loop has
 * background work.
 */
void probe_free(struct probe *c);

#endif
