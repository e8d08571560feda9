/*
 * The arithmetic is in core/detect/rate; here are the words.
 */
#include "monitor/receiver/pace.h"

#include "base/num.h"
#include "os/clock.h"
#include "os/log.h"

#include "base/banned.h"

void pace_check_interval(struct member *m, uint64_t detect_us)
{
	uint64_t longer_us =
		peer_detect_us(&m->peer, &(struct peer_rules){ .detect_us = detect_us });
	char now[NUM_TEXT_BYTES], wanted[NUM_TEXT_BYTES], interval[NUM_TEXT_BYTES];

	if (m->is_reported || longer_us == detect_us)
		return;
	m->is_reported = true;
	log_warning("%s: its heartbeats are rare: a failure shows after %s, not %s; send every %s",
		    m->name, num_duration_text(longer_us / 1000, now),
		    num_duration_text(detect_us / 1000, wanted),
		    num_duration_text(detect_us / 3000, interval));
}

void pace_check_datagrams(struct member *m, uint64_t detect_us)
{
	uint64_t wait_us = peer_detect_us(&m->peer, &(struct peer_rules){ .detect_us = detect_us });

	if (m->is_reported || m->peer.state != PEER_UP ||
	    clock_now_us() - m->peer.detector.last_at_us < wait_us)
		return;
	m->is_reported = true;
	log_warning("%s: it answers over TCP, but its heartbeats do not arrive: is this port open "
		    "for UDP?",
		    m->name);
}

bool pace_check_beat(const struct member *m, struct rate *rate, const struct rate_goal *goal,
		     const struct input *beat)
{
	struct detector_beat b = { .number = beat->a,
				   .sent_us = beat->b,
				   .interval_us = (uint32_t)beat->c };
	char every[NUM_TEXT_BYTES], wanted[NUM_TEXT_BYTES];

	switch (rate_beat(rate, goal, &b, beat->at_us)) {
	case RATE_FINE:
		break;
	case RATE_ASK:
		return true;
	case RATE_IGNORED:
		log_warning("%s: it should send every %s, for one mistake in %s: %.1f %% of its "
			    "heartbeats are lost",
			    m->name, num_duration_text(rate->wanted_us / 1000, wanted),
			    num_duration_text(goal->mistake_every_us / 1000, every),
			    100 * rate->loss);
		break;
	case RATE_IMPOSSIBLE:
		log_warning("%s: mistakes will come more often than every %s: %.1f %% of its "
			    "heartbeats are lost; allow a longer --detect",
			    m->name, num_duration_text(goal->mistake_every_us / 1000, every),
			    100 * rate->loss);
		break;
	}
	return false;
}
