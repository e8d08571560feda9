/*
 * The arithmetic is in core/detect/rate; here are the words.
 */
#include "monitor/receiver/pace.h"

#include "base/num.h"
#include "os/clock.h"
#include "os/log.h"

#include "base/banned.h"

void pace_check_interval(struct sender *s, uint64_t detect_us)
{
	uint64_t longer_us =
		peer_detect_us(&s->peer, &(struct peer_rules){ .detect_us = detect_us });
	char now[NUM_TEXT_BYTES], wanted[NUM_TEXT_BYTES], interval[NUM_TEXT_BYTES];

	if (s->is_reported || longer_us == detect_us)
		return;
	s->is_reported = true;
	log_warning("%s: its heartbeats are rare: a failure shows after %s, not %s; send every %s",
		    s->name, num_duration_text(longer_us / 1000, now),
		    num_duration_text(detect_us / 1000, wanted),
		    num_duration_text(detect_us / 3000, interval));
}

void pace_check_datagrams(struct sender *s, uint64_t detect_us)
{
	uint64_t wait_us = peer_detect_us(&s->peer, &(struct peer_rules){ .detect_us = detect_us });

	if (s->is_reported || s->peer.state != PEER_UP ||
	    clock_now_us() - s->peer.detector.last_at_us < wait_us)
		return;
	s->is_reported = true;
	log_warning("%s: it answers over TCP, but its heartbeats do not arrive: is this port open "
		    "for UDP?",
		    s->name);
}

bool pace_check_beat(const struct sender *s, struct rate *rate, const struct rate_goal *goal,
		     const struct peer_input *beat)
{
	struct detector_beat b = { .number = beat->a,
				   .sent_us = beat->b,
				   .interval_us = (uint32_t)beat->c };
	char every[NUM_TEXT_BYTES], wanted[NUM_TEXT_BYTES];

	switch (rate_beat(rate, goal, &b, beat->at_us)) {
	case RATE_OK:
		break;
	case RATE_REQUEST:
		return true;
	case RATE_IGNORED:
		log_warning("%s: it should send every %s, for one mistake in %s: %.1f %% of its "
			    "heartbeats are lost",
			    s->name, num_duration_text(rate->wanted_us / 1000, wanted),
			    num_duration_text(goal->mistake_every_us / 1000, every),
			    100 * rate->loss);
		break;
	case RATE_IMPOSSIBLE:
		log_warning("%s: mistakes will come more often than every %s: %.1f %% of its "
			    "heartbeats are lost; allow a longer --detect",
			    s->name, num_duration_text(goal->mistake_every_us / 1000, every),
			    100 * rate->loss);
		break;
	}
	return false;
}
