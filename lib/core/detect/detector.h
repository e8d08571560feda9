/*
 * When silence means that a sender has failed. Pure: times come from the caller, in microseconds,
 * those of the sender on its own clock. The clocks need not agree; both must never go back.
 *
 *	detector_beat(&d, &beat, now_us);
 *	if (now_us >= detector_deadline(&d, within_us))
 *		...suspect it...
 *
 * This is NFD-E (Chen, Toueg and Aguilera, IEEE Transactions on Computers 51(5), 2002, section 6):
 * it expects the next beat by the mean delay of the last ones. So a beat that came early or late
 * does not move the deadline of the next, and a failure is seen within a time that does not depend
 * on the past. tests/bench/detectors compares it with other detectors.
 */
#ifndef CORE_DETECT_DETECTOR_H
#define CORE_DETECT_DETECTOR_H

#include <stdbool.h>
#include <stdint.h>

enum {
	DETECTOR_WINDOW = 32 /* beats; more make no better detector (section 7 of the paper) */
};

struct detector_beat {
	uint64_t number; /* from 1, one more for each beat that was sent */
	uint64_t sent_us; /* on the sender's clock */
	uint32_t interval_us;
};

struct detector {
	uint64_t last_number; /* 0: nothing came yet */
	uint64_t last_at_us; /* when a beat arrived, or the first one was waited for */
	uint32_t interval_us;
	/* private */
	uint32_t delay_count; /* up to DETECTOR_WINDOW */
	uint64_t last_sent_us, shift_us; /* from the sender's clock to ours, with the mean delay */
};

/* Forgets a sender's past: it starts anew. */
void detector_reset(struct detector *d);

void detector_beat(struct detector *d, const struct detector_beat *beat, uint64_t now_us);

/* When a beat should arrive that is sent at sent_us; one must have come before. */
uint64_t detector_expected_us(const struct detector *d, uint64_t sent_us);

/*
 * When to suspect it, so that a failure is seen within within_us and a mean delay. UINT64_MAX as
 * long as nothing came.
 */
uint64_t detector_deadline(const struct detector *d, uint64_t within_us);

/*
 * The beat that comes next of those at start + number x interval: late ones are left out, and no
 * error adds up.
 */
static inline uint64_t detector_next_beat(uint64_t start, uint64_t interval, uint64_t now)
{
	return now < start ? 1 : (now - start) / interval + 1;
}

#endif
