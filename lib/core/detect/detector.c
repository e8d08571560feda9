/*
 * Estimates when a sender's heartbeats should arrive, and derives the deadline after which a
 * monitor suspects that the sender has failed.
 *
 * The estimate is based on the mean difference between the arrival time and the send time of recent
 * heartbeats. That difference is the network delay plus the unknown offset between the two clocks.
 * The two parts cannot be separated, so only their sum is estimated.
 */
#include "core/detect/detector.h"

#include <string.h>

#include "base/assert.h"
#include "base/num.h"

#include "base/banned.h"

void detector_reset(struct detector *d)
{
	memset(d, 0, sizeof(*d));
}

/*
 * Update the mean: cumulative for DETECTOR_WINDOW samples, and exponentially weighted afterwards.
 */
static void add_delay(struct detector *d, uint64_t shift_us)
{
	int64_t beyond_us = (int64_t)(shift_us - d->shift_us);

	/* Restart the estimate on the first sample, or if a clock has jumped. */
	if (d->delay_count == 0 || beyond_us > INT32_MAX || beyond_us < INT32_MIN) {
		d->delay_count = 1;
		d->shift_us = shift_us;
		return;
	}
	d->delay_count += d->delay_count < DETECTOR_WINDOW;
	d->shift_us += (uint64_t)(beyond_us / (int64_t)d->delay_count);
}

void detector_beat(struct detector *d, const struct detector_beat *beat, uint64_t now_us)
{
	assert(beat->number > 0);
	assert(now_us >= d->last_at_us);
	add_delay(d, now_us - beat->sent_us);
	if (beat->number <= d->last_number)
		return; /* reordered or duplicated */
	d->last_number = beat->number;
	d->last_sent_us = beat->sent_us;
	d->last_at_us = now_us;
	d->interval_us = beat->interval_us;
}

uint64_t detector_deadline(const struct detector *d, uint64_t within_us)
{
	if (d->last_number == 0)
		return UINT64_MAX;
	/* The mean is far too high for minutes if this clock has stood still, as in a paused VM. */
	return num_min(d->last_sent_us + d->shift_us, d->last_at_us + d->interval_us) + within_us;
}
