/*
 * Writes a line to the log of `rpc serve` whenever a call ends, and keeps the metrics of calls by
 * method and outcome.
 *
 *	info call: finished caller=cert:alice address=10.0.0.7:40112 protocol=rpc method=deploy
 *		outcome=ok status=0 duration_ms=812
 *
 * A client without any permission can still flood the server with calls that start no command, such
 * as denied calls. For such calls, only a limited number of lines is written per outcome and
 * period. The number of suppressed lines is logged when the period ends:
 *
 *	warning call: not logged outcome=denied suppressed=62911
 *
 * Arguments, idempotency keys, input and output may be secret, and never reach this module.
 */
#ifndef RPC_EXEC_CALL_LOG_H
#define RPC_EXEC_CALL_LOG_H

#include "codec/protocol/call.h"
#include "daemon/audit.h"
#include "daemon/log.h"
#include "daemon/metrics.h"
#include "net/loop.h"
#include "bin/rpc/method/caller.h"

enum {
	CALL_LOG_UNSTARTED_MAX = 100, /* lines per outcome in AUDIT_PERIOD_MS */
	CALL_LOG_METHODS_MAX = 500 /* further methods share the label "(other)" */
};

struct call_log;

struct call_record {
	const struct caller *caller;
	struct span method; /* as the client sent it */
	bool is_known; /* the method exists; all others share the label "(unknown)" */
	bool has_started; /* its command was started, so the call is always logged */
	bool is_canceled; /* the client canceled the call or disconnected */
	uint64_t began_us; /* when the server received the call; see clock_now_us */
};

/* Create a call log. log and audit are borrowed. */
struct call_log *call_log_new(const struct daemon_log *log, struct audit *audit, struct loop *loop);

/* Log the pending counts of suppressed lines, and free the call log. Accepts NULL. */
void call_log_free(struct call_log *l);

/* Export zero counts for a method, so that a monitoring system sees its first call as a change. */
void call_log_add_method(struct call_log *l, const char *name);

/* Record a call that has a result: its command has ended, or a stored result was replayed. */
void call_log_end(struct call_log *l, const struct call_record *call, const struct call_end *end);

/* Record a call that has no result. A denied call is also reported to the audit log. */
void call_log_refusal(struct call_log *l, const struct call_record *call,
		      const struct call_refused *why);

/* Write the metrics calls_total and call_duration_seconds. */
void call_log_write_metrics(const struct call_log *l, struct metrics_writer *w);

#endif
