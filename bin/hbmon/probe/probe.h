/*
 * Runs asynchronous health checks with a timeout:
 *
 *	tcp://HOST:PORT		passes if the connection is accepted
 *	icmp://HOST		passes if a ping is answered
 *	http[s]://HOST/PATH	passes if the response has the expected status and body
 *	exec:COMMAND		passes if the shell command exits with status 0
 *
 * A check holds memory and descriptors only while it runs, and shares no connection, TLS session or
 * cached address with earlier checks. The exception is a login to MySQL; see probe_mysql.h.
 *
 *	runner = probe_runner_new(loop);
 *	check = probe_start(runner, spec, on_done, me);
 */
#ifndef HBMON_PROBE_PROBE_H
#define HBMON_PROBE_PROBE_H

#include "net/loop.h"
#include "process/watchdog.h"
#include "bin/hbmon/probe/probe_result.h"
#include "bin/hbmon/probe/probe_spec.h"

struct probe_runner; /* what the checks of one loop share */
struct probe; /* a check in progress */

/* Receive the result, which is valid only during the call. The callback may start other checks. */
typedef void probe_fn(void *arg, const struct probe_result *result);

/* Create a runner. */
struct probe_runner *probe_runner_new(struct loop *loop);

/*
 * Register the commands of later checks with a watchdog, which needs an entry for each concurrent
 * one, and capture their standard error like their output. NULL turns both off.
 */
void probe_runner_contain_commands(struct probe_runner *r, struct watchdog *watchdog);

/* Return the number of name lookups that are still running although their checks have ended. */
size_t probe_runner_abandoned_lookups(const struct probe_runner *r);

/* Free the runner, which may be NULL, and cancel its checks. The loop must have stopped. */
void probe_runner_free(struct probe_runner *r);

/*
 * Start a check, which holds a reference to spec. on_done is called once, later. The returned
 * handle is valid until then.
 *
 * A check that fails while this process is stalled is repeated, because the stall may be the cause.
 *
 * While a process of a timed-out or cancelled check survives SIGKILL, the runner does not start the
 * same command again, for any spec: the check fails with CAUSE_NO_RESPONSE and names the process.
 */
struct probe *probe_start(struct probe_runner *r, struct probe_spec *spec, probe_fn *on_done,
			  void *arg);

/*
 * A target that responds whenever this host's network works. A failure that the network can explain
 * waits for a check of the canary, and becomes PROBE_UNCHECKED with CAUSE_ISOLATED if that fails.
 */
struct probe_canary {
	struct probe_spec *spec; /* NULL if there is none; the runner releases it */
	loop_fn *on_checked; /* required with spec */
	void *arg;
	uint64_t answered_us; /* its last success */
	uint64_t recovered_us; /* its last success that followed a failure, or 0 */
	uint64_t cut_off_us; /* like recovered_us, but UINT64_MAX while it fails */
	struct err failure; /* why it keeps failing; otherwise empty */
};

/* Return the runner's canary, for the caller to set up and read. */
struct probe_canary *probe_runner_canary(struct probe_runner *r);

/* Check the canary soon, if there is one, and then periodically. */
void probe_runner_ask_canary(struct probe_runner *r);

/* Add a warning to the result of a check that has passed. */
void probe_warn(struct probe_result *result, enum probe_warning warning,
		enum event_cause_kind cause, const char *text);

/* End a check without calling on_done. p may be NULL. */
void probe_cancel(struct probe *p);

#endif
