/*
 * Tracks whether the store in which `tpc-coord serve` records decisions is working, for the
 * daemon's log, its metrics and /readyz.
 *
 * The store counts as working if the latest request to it succeeded. An idle store is sent test
 * requests, so that its failure and its recovery are noticed even if no client begins a
 * transaction.
 */
#ifndef TPC_COORD_SERVICE_STORE_HEALTH_H
#define TPC_COORD_SERVICE_STORE_HEALTH_H

#include "daemon/log.h"
#include "daemon/metrics.h"
#include "bin/tpc-coord/transaction/transaction.h"

struct store_health;

/*
 * Start tracking c->store, and probe it whenever it has been idle for every_ms. If c->store is
 * NULL, the result always reports a working store. c and log are borrowed.
 */
struct store_health *store_health_new(const struct coordinator *c, const struct daemon_log *log,
				      uint64_t every_ms);

/* Stop tracking. Call this before the stores of the coordinator are freed. */
void store_health_free(struct store_health *h);

/* Change the interval, and probe now, because the TLS files may have changed. */
void store_health_reload(struct store_health *h, uint64_t every_ms);

/* Return why the store is not known to work, or NULL if it works. The text is fixed. */
const char *store_health_why_not_ready(const struct store_health *h);

/* Write the metrics store_failed and store_errors_total. */
void store_health_write_metrics(const struct store_health *h, struct metrics_writer *w);

#endif
