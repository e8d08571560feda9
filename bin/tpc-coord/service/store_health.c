/*
 * Probes the store of tpc-coord serve, and reports its health in the log, the metrics and /readyz.
 *
 * A failure is logged when it begins, and at most once a minute while it lasts.
 */
#include "bin/tpc-coord/service/store_health.h"

#include "base/printable.h"
#include "base/mem.h"

#include "base/banned.h"

enum {
	RETRY_MS = 1000, /* longest pause between probes of a failed store */
	REPEAT_LOG_MS = 60000
};

struct store_health {
	const struct coordinator *coordinator;
	const struct daemon_log *log;
	struct decision_store *store; /* NULL until it has been opened */
	struct loop_timer *next_probe;
	uint64_t every_ms, logged_ms, error_count;
	bool has_result, has_failed;
};

/*
 * Record the result of a request to the store (failure is NULL on success), and plan the next
 * probe.
 */
static void on_result(void *arg, const char *failure)
{
	struct store_health *h = arg;
	const char *url = h->coordinator->store;
	uint64_t now_ms = loop_now_ms(h->coordinator->loop);

	/* Log a failure when it begins, repeat it at intervals, and log when it ends. */
	if (failure != NULL && (!h->has_failed || now_ms - h->logged_ms >= REPEAT_LOG_MS)) {
		DAEMON_LOG(h->log, ERROR, "store", "request failed", "store", url, "reason",
			   failure);
		h->logged_ms = now_ms;
	} else if (failure == NULL && h->has_failed) {
		DAEMON_LOG(h->log, INFO, "store", "recovered", "store", url);
	}
	h->has_result = true;
	h->has_failed = failure != NULL;
	h->error_count += h->has_failed;
	if (h->has_failed && h->every_ms > RETRY_MS) /* probe a failed store more often */
		loop_timer_set(h->next_probe, now_ms + RETRY_MS);
	else
		loop_timer_set(h->next_probe, now_ms + h->every_ms);
}

static void probe(void *arg)
{
	struct store_health *h = arg;
	const struct decision_request request = { .verb = DECISION_PROBE,
						  .txn.description = SPAN_LITERAL("") };
	struct err err;

	h->store = decision_stores_open(h->coordinator->stores, h->coordinator->store, &err);
	if (h->store == NULL) {
		on_result(h, PRINTABLE_ERR(&err));
		return;
	}
	decision_store_observe(h->store, on_result, h);
	if (decision_store_is_idle(h->store)) /* otherwise a result is coming anyway */
		decision_store_submit(h->store, &request);
}

struct store_health *store_health_new(const struct coordinator *c, const struct daemon_log *log,
				      uint64_t every_ms)
{
	struct store_health *h = mem_zalloc(1, sizeof(*h));

	h->coordinator = c;
	h->log = log;
	h->has_result = c->store == NULL;
	h->next_probe = loop_timer_new(c->loop, probe, h);
	store_health_reload(h, every_ms);
	return h;
}

void store_health_free(struct store_health *h)
{
	if (h == NULL)
		return;
	if (h->store != NULL)
		decision_store_observe(h->store, NULL, NULL);
	loop_timer_free(h->next_probe);
	mem_free(h);
}

void store_health_reload(struct store_health *h, uint64_t every_ms)
{
	h->every_ms = every_ms;
	if (h->coordinator->store != NULL)
		loop_timer_set(h->next_probe, loop_now_ms(h->coordinator->loop));
}

const char *store_health_why_not_ready(const struct store_health *h)
{
	if (!h->has_result)
		return "waiting for the store";
	return h->has_failed ? "cannot use the store" : NULL;
}

void store_health_write_metrics(const struct store_health *h, struct metrics_writer *w)
{
	metrics_gauge(w, "store_failed", "Whether the latest request to the store failed.",
		      h->has_failed);
	metrics_begin(w, "store_errors_total", METRICS_COUNTER,
		      "Failed requests to the store, including probes.");
	metrics_sample(w, NULL, 0, h->error_count);
}
