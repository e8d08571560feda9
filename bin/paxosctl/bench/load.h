/*
 * A load generator that runs many clients on one thread, each with one request in flight.
 *
 * With a rate, requests start on a fixed schedule and latency is measured from the scheduled time.
 * A stalled store therefore cannot hide its delay by blocking the clients (coordinated omission).
 */
#ifndef PAXOSCTL_BENCH_LOAD_H
#define PAXOSCTL_BENCH_LOAD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "client/etcd/endpoints.h"
#include "os/out.h"
#include "latency.h"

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
	uint64_t clients, keys, value_bytes;
	uint64_t rate; /* requests per second; 0: unthrottled */
	uint64_t time_ms, operations_max; /* stop at whichever comes first; 0: no limit */
	const char *prefix; /* of the keys */
	bool fills; /* use each key once, in order, instead of at random */
	bool may_be_stale, shows_progress;
	struct out *history; /* receives the events as they happen; may be NULL */
};

struct load_result {
	struct latency latency; /* of successful requests */
	uint64_t refused, unknown; /* failed requests without effect, and with unknown outcome */
	uint64_t failed_twice; /* failures that directly followed another of the same client */
	uint64_t took_us;
	char reason[LIMIT_ERR_BYTES]; /* of the last failure */
};

/*
 * Run the load until a limit, SIGINT or SIGTERM, and fill *out. Return 0 even if requests failed,
 * or a negative errno if the load could not run.
 */
int load_run(struct endpoints *c, const struct load_config *config, struct load_result *out,
	     struct err *err);

#endif
