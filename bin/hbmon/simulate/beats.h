/*
 * Heartbeats to measure detectors with: from a model, made anew each time, or from a recording.
 */
#ifndef HBMON_SIMULATE_BEATS_H
#define HBMON_SIMULATE_BEATS_H

#include "base/exit.h"
#include "core/detect/quality.h"

struct beats;

/* `count` of them. */
struct beats *beats_of_model(const struct arrivals_model *model, uint64_t seed, uint64_t count);

/*
 * Of all senders in a file of hbmon watch --record, except for what came while the monitor stood
 * still. At most BEATS_MAX. An error is told.
 */
enum {
	BEATS_MAX = 1 << 24
};
enum exit_code beats_load(struct beats **out, const char *path);

/* NULL is fine. */
void beats_free(struct beats *b);

/* Seconds from one to the next, as the first sender says; 0 where there is none. */
double beats_interval(const struct beats *b);

/* Gives them to each of these detectors. */
void beats_measure(const struct beats *b, struct quality *const *all, size_t count);

#endif
