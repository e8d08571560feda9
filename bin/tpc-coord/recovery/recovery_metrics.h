/*
 * The metrics about the recovery of transactions, which the daemons `tpc-coord serve` and
 * `tpc-coord recover --every` export.
 */
#ifndef TPC_COORD_RECOVERY_RECOVERY_METRICS_H
#define TPC_COORD_RECOVERY_RECOVERY_METRICS_H

#include "daemon/metrics.h"
#include "bin/tpc-coord/recovery/backlog.h"

/* The state of recovery. It starts zeroed. */
struct recovery_metrics {
	struct backlog backlog;
	uint64_t recovered[TRANSACTION_UNKNOWN + 1]; /* finished transactions, by outcome */
	uint64_t complete_passes, incomplete_passes;
	uint64_t last_complete_ms; /* since 1970; 0: never */
	struct metrics_histogram pass_durations;
};

/* Count a pass that began at started_us (clock_now_us) and has just ended. */
void recovery_metrics_count_pass(struct recovery_metrics *m, uint64_t started_us, bool is_complete);

/* Write the samples of the current metric: one for each outcome of a finished transaction. */
void recovery_metrics_write_outcomes(const struct metrics_writer *w,
				     const uint64_t counts[static TRANSACTION_UNKNOWN + 1]);

void recovery_metrics_write(const struct recovery_metrics *m, struct metrics_writer *w);

#endif
