/*
 * A latency histogram with logarithmic buckets, each about 3% wide at most.
 */
#ifndef PAXOSCTL_BENCH_LATENCY_H
#define PAXOSCTL_BENCH_LATENCY_H

#include <stddef.h>
#include <stdint.h>

enum {
	LATENCY_BUCKETS = 1280 /* up to 2^44 us; the last bucket also takes larger values */
};

struct latency {
	uint64_t counts[LATENCY_BUCKETS];
	uint64_t total, max_us; /* number of samples, and the largest */
};

/* Record a latency of us microseconds. l must start out zeroed. */
void latency_add(struct latency *l, uint64_t us);

/*
 * Return a quantile in microseconds: 990000 selects the 99th percentile. The result is rounded up
 * to its bucket's upper bound, but never exceeds max_us. Return 0 if l is empty.
 */
uint64_t latency_at(const struct latency *l, uint64_t of_million);

/* Return the upper bound of a bucket in microseconds, inclusive. */
uint64_t latency_bucket_us(size_t bucket);

#endif
