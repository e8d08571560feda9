/*
 * An asynchronous health check with a timeout: a TCP connection, a ping, an HTTP request or a shell
 * command.
 *
 *	c = probe_new(loop, "tcp://db1:5432", 3000, on_done, me, &err);
 *	probe_start(c);                      // call again only after on_done
 */
#ifndef MONITOR_PROBE_PROBE_H
#define MONITOR_PROBE_PROBE_H

#include "base/err.h"
#include "cli/nagios.h"
#include "net/loop.h"
#include "net/tls/tls_options.h"

struct probe;

struct probe_result {
	/*
	 * NAGIOS_UNKNOWN if the check was inconclusive: the name did not resolve, this host has no
	 * route, pings are not permitted, or the command could not be started.
	 */
	enum nagios state;
	uint64_t took_us;
	const char *text; /* one line; valid only during the callback */
};

typedef void probe_fn(void *arg, const struct probe_result *result);

/* Return the reason why target is invalid, or NULL. This is a validator for struct opt. */
const char *probe_validate_target(const char *target);

/*
 * Create a probe. target must outlive it, and timeout_ms limits each check. Return NULL and set err
 * if the target is invalid or the HTTP client cannot be created.
 *
 *	tcp://HOST:PORT		OK if the connection is accepted
 *	icmp://HOST		OK if a ping is answered
 *	http[s]://HOST/PATH	OK if a GET returns a status below 400
 *	exec:COMMAND		OK for exit status 0, WARNING for 1, otherwise CRITICAL
 */
struct probe *probe_new(struct loop *loop, const char *target, uint64_t timeout_ms,
			probe_fn *on_done, void *arg, struct err *err);

/*
 * Set the TLS files of a probe with an https target; see http_client_set_tls. Return 0 or a
 * negative errno.
 */
int probe_set_tls(struct probe *p, const struct tls_options *options, struct err *err)
	__attribute__((warn_unused_result));

/* Start a check. on_done is called once: later, or immediately if a command cannot be started. */
void probe_start(struct probe *c);

/* Change the timeout of later checks. */
void probe_set_timeout(struct probe *p, uint64_t timeout_ms);

/*
 * Free the probe, which may be NULL. Do not call this from on_done, or while the loop has
 * background work.
 */
void probe_free(struct probe *c);

#endif
