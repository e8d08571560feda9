/*
 * Estimates round-trip times as in RFC 6298, section 2, with alpha = 1/8 and beta = 1/4. The mean
 * is stored multiplied by 8 and the variation by 4, to avoid rounding losses.
 */
#include "net/peer/round_trip.h"

#include "base/banned.h"

enum {
	TOOK_MS_MAX = 2000
};

void round_trip_add(struct round_trip *t, uint64_t took_ms)
{
	uint64_t known_ms = t->smoothed / 8, off_ms;

	if (took_ms > TOOK_MS_MAX)
		took_ms = TOOK_MS_MAX;
	if (t->smoothed == 0 && t->spread == 0) {
		*t = (struct round_trip){ .smoothed = took_ms * 8, .spread = took_ms * 2 };
		return;
	}
	off_ms = took_ms > known_ms ? took_ms - known_ms : known_ms - took_ms;
	t->spread += off_ms - t->spread / 4;
	t->smoothed += took_ms - known_ms;
}

uint64_t round_trip_bound_ms(const struct round_trip *t)
{
	return t->smoothed / 8 + t->spread;
}
