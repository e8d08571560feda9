/*
 * Logs and counts the webhook requests ("deliveries") that `rpc serve` receives.
 *
 *	info webhook: delivery caller=webhook:github address=140.82.115.4:40112 method=deploy
 *		event=push id=72d3162e-cc78 outcome=accepted job=3f2a9c41d07b
 *
 * Every authenticated request gets one such line. Any peer can send unauthenticated requests, so
 * those go to the audit log instead, which has a rate limit.
 */
#ifndef RPC_WEBHOOK_DELIVERY_LOG_H
#define RPC_WEBHOOK_DELIVERY_LOG_H

#include "codec/protocol/call.h"
#include "daemon/audit.h"
#include "daemon/log.h"
#include "daemon/metrics.h"
#include "bin/rpc/job/job_table.h"
#include "bin/rpc/method/caller.h"

/* rpc-webhooks(7) describes the outcomes. */
enum delivery_outcome {
	DELIVERY_ACCEPTED,
	DELIVERY_DUPLICATE,
	DELIVERY_PING,
	DELIVERY_MISMATCH,
	DELIVERY_INVALID,
	DELIVERY_BUSY,
	DELIVERY_ERROR,
	DELIVERY_DISCONNECTED,
	/* The sender of these is not authenticated. */
	DELIVERY_UNAUTHENTICATED,
	DELIVERY_NO_ROUTE,
	DELIVERY_TOO_LARGE,
	DELIVERY_OUTCOMES
};

/* An authenticated delivery. It owns no memory, and does not depend on its request or route. */
struct hook_delivery {
	struct caller caller;
	char method[CALL_METHOD_BYTES_MAX + 1];
	char id[CALL_KEY_BYTES_MAX + 1], event[JOB_EVENT_BYTES_MAX + 1]; /* either may be empty */
};

/* Set the two pointers, which are borrowed, and zero the rest. */
struct delivery_log {
	const struct daemon_log *log;
	struct audit *audit;
	uint64_t counts[DELIVERY_OUTCOMES];
};

/* Record an authenticated delivery. detail is the ID of its job, or else the reason. */
void delivery_log_record(struct delivery_log *l, const struct hook_delivery *d,
			 enum delivery_outcome outcome, const char *detail);

/* Record a request whose sender is not authenticated. address may be NULL. */
void delivery_log_reject(struct delivery_log *l, const struct address *address,
			 enum delivery_outcome outcome, const char *reason);

/* Write the metric webhook_deliveries_total. */
void delivery_log_write_metrics(const struct delivery_log *l, struct metrics_writer *w);

#endif
