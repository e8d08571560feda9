/*
 * Each range is a ring, in which a bucket's start time determines its place.
 */
#include "monitor/probe/probe_history.h"

#include "base/banned.h"

static const uint64_t bucket_ms[PROBE_HISTORY_RANGES] = { 60000, 24 * 60000, 12 * 3600000 };

void probe_history_read(const struct probe_history *h, uint64_t range_ms, uint64_t now_ms,
			struct probe_bucket out[static PROBE_HISTORY_BUCKETS])
{
	size_t r = 0;

	while (r + 1 < PROBE_HISTORY_RANGES && bucket_ms[r] * PROBE_HISTORY_BUCKETS < range_ms)
		r++;
	for (size_t i = 0; i < PROBE_HISTORY_BUCKETS; i++) {
		uint64_t n = now_ms / bucket_ms[r] + 1 + i - PROBE_HISTORY_BUCKETS;

		out[i] = (struct probe_bucket){ .start_ms = n * bucket_ms[r] };
		if (h != NULL && h->rings[r][n % PROBE_HISTORY_BUCKETS].start_ms == out[i].start_ms)
			out[i] = h->rings[r][n % PROBE_HISTORY_BUCKETS];
	}
}
