/*
 * The load generator of `paxosctl bench`. It runs many clients on one thread, each with at most one
 * request in flight.
 *
 * With a target rate, requests are due on a fixed schedule, and latency is measured from the time
 * at which a request was due. A stalled store therefore cannot hide its delay by keeping the
 * clients from sending (the error known as coordinated omission).
 */
#ifndef PAXOSCTL_BENCH_LOAD_H
#define PAXOSCTL_BENCH_LOAD_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "client/etcd/endpoints.h"
#include "os/out.h"
#include "bin/paxosctl/bench/latency.h"

enum load_kind {
	LOAD_PUT,
	LOAD_RANGE,
	LOAD_TXN, /* a conditional put and a get */
	LOAD_LEASE, /* lease renewals */
	LOAD_WATCH, /* one client writes and the others watch */
	LOAD_MIX /* gets, puts and swaps on a few keys, for a history */
};

struct load_config {
	enum load_kind kind;
	uint64_t clients, keys, value_bytes; /* clients and keys must be at least 1 */
	uint64_t rate; /* requests per second, for all clients together; 0: unthrottled */
	uint64_t time_ms, operations_max; /* stop at whichever comes first; 0: no limit */
	const char *prefix; /* of the keys */
	/* Use the keys in order, not at random. The caller must set operations_max to `keys`. */
	bool fills;
	bool may_be_stale, shows_progress; /* may_be_stale: reads need not be linearizable */
	struct out *history; /* LOAD_MIX only: receives the events as JSON lines; may be NULL */
};

struct load_result {
	struct latency latency; /* of successful requests; for LOAD_WATCH, of events */
	uint64_t refused, unknown; /* failed requests without effect, and with unknown outcome */
	uint64_t failed_twice; /* failures that directly followed another of the same client */
	uint64_t took_us;
	struct err reason; /* of the last failure */
};

/*
 * Run the load until a limit, SIGINT or SIGTERM, wait for the requests in flight, and fill *out.
 * The signal handlers stay installed, and after a signal later calls send no requests. Return 0
 * even if requests failed, or a negative errno if the load could not run.
 */
int load_run(struct endpoints *e, const struct load_config *config, struct load_result *out,
	     struct err *err);

#endif
