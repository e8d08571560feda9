/*
 * Decides which names `hbmon live` lists as live, and when it runs or retries the user's command
 * with that list.
 *
 * A failed command is retried with backoff. A change of the list resets the backoff, but not the
 * count of consecutive failures. Otherwise, one flapping name could keep an `hbmon live` whose
 * command always fails from ever exiting, and from releasing a lock that it runs under.
 */
#include "core/detect/live.h"

#include "base/backoff.h"

#include "base/banned.h"

enum {
	FIRST_RETRY_MS = 1000
};

bool live_health_add(struct live_health *h, bool has_passed, uint64_t rise, uint64_t fall)
{
	bool is_dropped = h->state == LIVE_DROPPED;

	if (is_dropped && has_passed && ++h->streak < rise)
		return true;
	if (!is_dropped && !has_passed && ++h->streak < fall)
		return false;
	*h = (struct live_health){ .state = has_passed ? LIVE_LISTED : LIVE_DROPPED };
	return true;
}

bool live_health_is_failing(const struct live_health *h)
{
	return h->state == LIVE_DROPPED && h->streak == 0;
}

bool live_schedule_add_round(struct live_schedule *s, bool has_changed, uint64_t now_ms)
{
	if (s->rounds_left > 0)
		s->rounds_left--;
	if (has_changed)
		s->backoffs = 0;
	return has_changed || (s->rounds_left == 0 && now_ms >= s->due_ms);
}

bool live_schedule_add_run(struct live_schedule *s, bool has_succeeded, uint64_t now_ms)
{
	s->rounds_left = s->rise;
	if (has_succeeded) {
		s->failures = s->backoffs = 0;
		s->due_ms = now_ms + s->every_ms;
		return true;
	}
	s->due_ms = now_ms + backoff_ms(FIRST_RETRY_MS, s->every_ms, s->backoffs++);
	return s->failures++ < s->retries;
}
