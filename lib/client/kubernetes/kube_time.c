/*
 * Decides when a client may treat a lease in a `kubernetes:` store as expired.
 *
 * A lease has expired if the client has seen no renewal for a whole TTL on its monotonic clock, or
 * if the wall clocks of both the client and the API server are well past the lease's deadline.
 *
 * The server's clock alone would not be enough: each API server has its own clock, and a few
 * seconds of skew between two of them would give a lock two holders. The monotonic clock alone
 * would be safe, but clients that do not wait for a lock would never remove the lease of a holder
 * that has crashed.
 */
#include "client/kubernetes/kube_time.h"

#include "base/num.h"

#include "base/banned.h"

enum {
	WATCHED_MS_PER_S = 1001 /* NTP slews each of two clocks by up to 500 ppm */
};

/* Return a - b, or 0 if that would be negative. */
static uint64_t excess(uint64_t a, uint64_t b)
{
	return a > b ? a - b : 0;
}

struct kube_term kube_time_term(uint64_t ttl_s, struct kube_clocks clocks)
{
	uint64_t latest_s = num_max(clocks.date_s, clocks.wall_s) + 1; /* both are rounded down */

	return (struct kube_term){ .ttl_s = ttl_s,
				   .start_s = clocks.date_s,
				   .deadline_s = num_min(latest_s + ttl_s, KUBE_TIME_MAX_S) };
}

uint64_t kube_time_until_expiry_ms(struct kube_term term, uint64_t seen_ms,
				   struct kube_clocks clocks)
{
	uint64_t watched_ms = excess(seen_ms + term.ttl_s * WATCHED_MS_PER_S, clocks.now_ms);
	uint64_t earliest_s = num_min(clocks.date_s, clocks.wall_s);

	return num_min(watched_ms, excess(term.deadline_s + KUBE_SKEW_S, earliest_s) * 1000);
}

uint64_t kube_time_assured_ms(struct kube_term term, struct kube_clocks clocks)
{
	return excess(term.ttl_s, excess(clocks.date_s, term.start_s) + 1) * 1000;
}

uint64_t kube_time_revision(uint64_t date_s)
{
	return date_s * 1000000;
}

struct kube_load kube_time_drain(struct kube_load load, uint64_t renewal_rate, uint64_t date_s)
{
	uint64_t rate = num_max(KUBE_WRITE_RATE / 8, excess(KUBE_WRITE_RATE, renewal_rate));

	/* A date far in the future must not keep the bucket full until then. */
	if (load.date_s > date_s + KUBE_SKEW_S)
		return (struct kube_load){ .date_s = date_s };
	return (struct kube_load){ excess(load.bytes, excess(date_s, load.date_s) * rate),
				   num_max(load.date_s, date_s) };
}
