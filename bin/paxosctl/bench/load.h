/*
 * Many clients of a store at once, on one thread: each has one request under way. With a rate the
 * requests start by the clock and their time counts from when they were due, so that a store that
 * stalls cannot hide behind clients that wait for it.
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
	LOAD_TXN, /* a put on condition, and a get */
	LOAD_LEASE, /* renewals */
	LOAD_WATCH, /* clients watch what one of them puts */
	LOAD_MIX /* gets, puts and swaps of few keys, as a history wants them */
};

struct load_config {
	enum load_kind kind;
	uint64_t clients, keys, value_bytes;
	uint64_t rate; /* requests a second; 0: as fast as they are answered */
	uint64_t time_ms,
		operations_max; /* the first that is reached ends it; 0: the other one does */
	const char *prefix; /* of the keys */
	bool fills; /* each key once, in order, instead of any */
	bool may_be_stale, shows_progress;
	struct out *history; /* events are written here as they happen; NULL: nowhere */
};

struct load_result {
	struct latency latency; /* of what was answered */
	uint64_t refused, unknown; /* and of these nothing happened, or nobody knows */
	uint64_t failed_twice; /* of these two: right behind another one of the same client */
	uint64_t took_us;
	char reason[LIMIT_ERR_BYTES]; /* of the last that was not answered */
};

/* 0, or a negative errno with a reason where it could not run. */
int load_run(struct endpoints *c, const struct load_config *config, struct load_result *out,
	     struct err *err);

#endif
