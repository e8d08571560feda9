/*
 * Counts the runs of recovery, and writes the recovery metrics of the daemons `tpc-coord serve` and
 * `tpc-coord recover --every`.
 *
 * Both daemons export the same recovery metrics, so that one set of alerting rules covers them.
 */
#include "bin/tpc-coord/recovery/recovery_metrics.h"

#include "os/clock.h"

#include "base/banned.h"

void recovery_metrics_count_pass(struct recovery_metrics *m, uint64_t started_us, bool is_complete)
{
	metrics_observe(&m->pass_durations, clock_now_us() - started_us);
	if (is_complete) {
		m->complete_passes++;
		m->last_complete_ms = clock_wall_ms();
	} else {
		m->incomplete_passes++;
	}
}

void recovery_metrics_write_outcomes(const struct metrics_writer *w,
				     const uint64_t counts[static TRANSACTION_UNKNOWN + 1])
{
	for (int i = TRANSACTION_COMMITTED; i <= TRANSACTION_UNKNOWN; i++)
		metrics_sample(w,
			       &(struct metrics_label){ "outcome", transaction_outcome_names[i] },
			       1, counts[i]);
}

void recovery_metrics_write(const struct recovery_metrics *m, struct metrics_writer *w)
{
	uint64_t now_ms = clock_wall_ms(), oldest_ms = m->backlog.oldest_ms;
	/* oldest_ms is 0 if nothing is in doubt, and may be ahead of this host's clock. */
	uint64_t age_us = oldest_ms == 0 || oldest_ms > now_ms ? 0 : (now_ms - oldest_ms) * 1000;

	metrics_gauge(w, "in_doubt_transactions",
		      "Transactions whose participants may be waiting for the outcome.",
		      m->backlog.in_doubt);
	metrics_begin(w, "in_doubt_oldest_age_seconds", METRICS_GAUGE,
		      "Time since the oldest in-doubt transaction began.");
	metrics_sample_seconds(w, NULL, 0, age_us);
	metrics_gauge(w, "mixed_transactions",
		      "Transactions with a heuristic outcome that await an operator.",
		      m->backlog.mixed);
	metrics_begin(w, "recovered_transactions_total", METRICS_COUNTER,
		      "Transactions of other processes that recovery has finished.");
	recovery_metrics_write_outcomes(w, m->recovered);
	metrics_begin(w, "recovery_passes_total", METRICS_COUNTER, "Finished recovery passes.");
	metrics_sample(w, &(struct metrics_label){ "result", "success" }, 1, m->complete_passes);
	metrics_sample(w, &(struct metrics_label){ "result", "failure" }, 1, m->incomplete_passes);
	metrics_histogram(w, "recovery_pass_duration_seconds", "Time taken by each recovery pass.",
			  &m->pass_durations);
	metrics_gauge(w, "recovery_last_success_timestamp_seconds",
		      "End of the last recovery pass that left no work, or 0.",
		      m->last_complete_ms / 1000);
}
