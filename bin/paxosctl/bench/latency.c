/*
 * Counts latencies in a logarithmic histogram, and computes their percentiles.
 *
 * A value's bucket is determined by its highest set bit and the five bits below it.
 */
#include "bin/paxosctl/bench/latency.h"

#include "base/banned.h"

enum {
	STEPS = 32 /* buckets per power of two */
};

/*
 * Return the bucket of a latency. Values below 2 * STEPS have a bucket each, and every further
 * power of two has STEPS buckets.
 */
static size_t bucket_of(uint64_t us)
{
	unsigned shift = 0;
	size_t bucket;

	while (us >> shift >= 2 * STEPS)
		shift++;
	bucket = (size_t)shift * STEPS + (size_t)(us >> shift);
	return bucket < LATENCY_BUCKETS ? bucket : LATENCY_BUCKETS - 1;
}

uint64_t latency_bucket_us(size_t bucket)
{
	unsigned shift = bucket < 2 * STEPS ? 0 : (unsigned)(bucket / STEPS) - 1;

	return ((uint64_t)(bucket - (size_t)shift * STEPS + 1) << shift) - 1;
}

void latency_add(struct latency *l, uint64_t us)
{
	l->counts[bucket_of(us)]++;
	l->total++;
	if (us > l->max_us)
		l->max_us = us;
}

uint64_t latency_at(const struct latency *l, uint64_t of_million)
{
	uint64_t wanted = (l->total * of_million + 999999) / 1000000, seen = 0;

	for (size_t i = 0; i < LATENCY_BUCKETS && l->total > 0; i++) {
		seen += l->counts[i];
		if (seen >= wanted)
			return latency_bucket_us(i) < l->max_us ? latency_bucket_us(i) : l->max_us;
	}
	return l->max_us;
}
