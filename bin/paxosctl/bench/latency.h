/*
 * How long operations took: counts in buckets that are at most 3 % wide, whatever the scale.
 */
#ifndef PAXOSCTL_BENCH_LATENCY_H
#define PAXOSCTL_BENCH_LATENCY_H

#include <stddef.h>
#include <stdint.h>

enum {
	LATENCY_BUCKETS = 1280 /* up to 2^40 us */
};

struct latency {
	uint64_t counts[LATENCY_BUCKETS];
	uint64_t total, max_us;
};

void latency_add(struct latency *l, uint64_t us);

/* The time within which so many of a million operations ended; 0 where there were none. */
uint64_t latency_at(const struct latency *l, uint64_t of_million);

/* The longest time that a bucket holds. */
uint64_t latency_bucket_us(size_t bucket);

#endif
