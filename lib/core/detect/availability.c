/*
 * Sums the uptime, downtime and failures of a period from a sequence of state changes.
 *
 * Only the up state ends a failure. A failure that is reported again, or continues after
 * maintenance, is counted once.
 */
#include "core/detect/availability.h"

#include "base/banned.h"

/* Return how much of the time from since_ms to now_ms lies within the period. */
static uint64_t counted_ms(const struct availability *a, uint64_t now_ms)
{
	uint64_t from_ms = a->since_ms > a->from_ms ? a->since_ms : a->from_ms;
	uint64_t to_ms = now_ms < a->to_ms ? now_ms : a->to_ms;

	return to_ms > from_ms ? to_ms - from_ms : 0;
}

void availability_set(struct availability *a, enum availability_state state, uint64_t now_ms)
{
	uint64_t elapsed_ms = counted_ms(a, now_ms);

	if (state == a->state)
		return;
	/* Add the time since the last change to the state that now ends. */
	if (a->state == AVAILABILITY_UP)
		a->up_ms += elapsed_ms;
	if (a->state == AVAILABILITY_DOWN) {
		a->down_ms += elapsed_ms;
		a->failure_ms += elapsed_ms;
		a->longest_ms = a->failure_ms > a->longest_ms ? a->failure_ms : a->longest_ms;
	}
	if (state == AVAILABILITY_DOWN && !a->has_failed) { /* a new failure begins */
		bool is_within_period = now_ms >= a->from_ms && now_ms < a->to_ms;

		a->failures += is_within_period ? 1 : 0;
		a->failure_ms = 0;
	}
	if (state != AVAILABILITY_NONE)
		a->has_failed = state == AVAILABILITY_DOWN;
	a->state = state;
	a->since_ms = now_ms > a->since_ms ? now_ms : a->since_ms;
}

void availability_end(struct availability *a)
{
	availability_set(a, AVAILABILITY_NONE, a->to_ms);
}

void availability_correct(uint64_t *up_ms, uint64_t *down_ms, int64_t lost_ms)
{
	int64_t all_ms = (int64_t)(*up_ms + *down_ms), ms = (int64_t)*down_ms + lost_ms;

	if (ms < 0)
		ms = 0;
	else if (ms > all_ms)
		ms = all_ms;
	*down_ms = (uint64_t)ms;
	*up_ms = (uint64_t)all_ms - *down_ms;
}

double availability_percent(const struct availability *a)
{
	uint64_t all_ms = a->up_ms + a->down_ms;

	return all_ms == 0 ? 100 : 100 * (double)a->up_ms / (double)all_ms;
}
