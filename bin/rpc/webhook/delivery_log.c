/*
 * Logs and counts webhook requests ("deliveries") by outcome.
 *
 * The outcome says only whether the request was accepted, or why it was not. The result of the job
 * that the request starts is logged and counted in job/job_table.c.
 */
#include "bin/rpc/webhook/delivery_log.h"

#include "base/assert.h"

#include "base/banned.h"

static const char *const outcome_names[DELIVERY_OUTCOMES] = {
	[DELIVERY_ACCEPTED] = "accepted",
	[DELIVERY_DUPLICATE] = "duplicate",
	[DELIVERY_PING] = "ping",
	[DELIVERY_MISMATCH] = "mismatch",
	[DELIVERY_INVALID] = "invalid",
	[DELIVERY_BUSY] = "busy",
	[DELIVERY_ERROR] = "error",
	[DELIVERY_DISCONNECTED] = "disconnected",
	[DELIVERY_UNAUTHENTICATED] = "unauthenticated",
	[DELIVERY_NO_ROUTE] = "no_route",
	[DELIVERY_TOO_LARGE] = "too_large",
};

void delivery_log_record(struct delivery_log *l, const struct hook_delivery *d,
			 enum delivery_outcome outcome, const char *detail)
{
	bool has_job = outcome == DELIVERY_ACCEPTED || outcome == DELIVERY_DUPLICATE;
	bool is_routine = has_job || outcome == DELIVERY_PING || outcome == DELIVERY_MISMATCH;
	char address[ADDRESS_TEXT_BYTES];
	const char *const words[] = {
		/* clang-format off */
		"webhook", "delivery",
		"caller", d->caller.name,
		"address", address_text(&d->caller.address, address),
		"method", d->method,
		"event", d->event,
		"id", d->id,
		"outcome", outcome_names[outcome],
		has_job ? "job" : "reason", detail,
		NULL
		/* clang-format on */
	};

	assert(outcome < DELIVERY_UNAUTHENTICATED);
	l->counts[outcome]++;
	daemon_log_line(l->log, is_routine ? DAEMON_LOG_INFO : DAEMON_LOG_WARNING, words);
}

void delivery_log_reject(struct delivery_log *l, const struct address *address,
			 enum delivery_outcome outcome, const char *reason)
{
	struct audit_event event = { .address = address, .detail = reason };

	assert(outcome >= DELIVERY_UNAUTHENTICATED);
	l->counts[outcome]++;
	if (outcome == DELIVERY_UNAUTHENTICATED) {
		event.what = "webhook not authenticated";
		audit_auth_failure(l->audit, &event);
	} else {
		event.what = outcome == DELIVERY_NO_ROUTE ? "no such webhook" : "webhook too large";
		audit_refusal(l->audit, &event);
	}
}

void delivery_log_write_metrics(const struct delivery_log *l, struct metrics_writer *w)
{
	metrics_begin(w, "webhook_deliveries_total", METRICS_COUNTER,
		      "Requests to the webhook listener, by outcome.");
	for (size_t i = 0; i < DELIVERY_OUTCOMES; i++)
		metrics_sample(w, &(struct metrics_label){ "outcome", outcome_names[i] }, 1,
			       l->counts[i]);
}
