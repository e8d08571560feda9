/*
 * Limits how many lines a daemon logs per period, separately for each category of events (a slot).
 *
 * All slots share one period. The first event starts the period, and a timer ends it. No timer runs
 * between periods, so this module does not keep waking an idle daemon.
 */
#include "daemon/log_limit.h"

#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"

#include "base/banned.h"

struct slot {
	uint64_t admitted, suppressed; /* in this period */
};

struct log_limit {
	struct loop *loop;
	struct loop_timer *period_end;
	uint64_t period_ms;
	bool is_in_period;
	log_limit_fn *on_suppressed;
	void *arg;
	size_t slot_count;
	struct slot slots[];
};

static void end_period(void *arg)
{
	struct log_limit *l = arg;
	char count[NUM_TEXT_BYTES];

	for (size_t i = 0; i < l->slot_count; i++) {
		if (l->slots[i].suppressed > 0) {
			count[num_put(l->slots[i].suppressed, count)] = '\0';
			l->on_suppressed(l->arg, i, count);
		}
		l->slots[i] = (struct slot){ .admitted = 0 };
	}
	l->is_in_period = false;
}

struct log_limit *log_limit_new(struct loop *loop, uint64_t period_ms, size_t slot_count,
				log_limit_fn *on_suppressed, void *arg)
{
	struct log_limit *l = mem_zalloc(1, sizeof(*l) + slot_count * sizeof(l->slots[0]));

	l->loop = loop;
	l->period_end = loop_timer_new(loop, end_period, l);
	l->period_ms = period_ms;
	l->on_suppressed = on_suppressed;
	l->arg = arg;
	l->slot_count = slot_count;
	return l;
}

void log_limit_free(struct log_limit *l)
{
	end_period(l);
	loop_timer_free(l->period_end);
	mem_free(l);
}

bool log_limit_admit(struct log_limit *l, size_t slot, uint64_t lines_max)
{
	assert(slot < l->slot_count);
	if (!l->is_in_period)
		loop_timer_set(l->period_end, loop_now_ms(l->loop) + l->period_ms);
	l->is_in_period = true;
	if (l->slots[slot].admitted >= lines_max) {
		l->slots[slot].suppressed++;
		return false;
	}
	l->slots[slot].admitted++;
	return true;
}

bool log_limit_is_used(const struct log_limit *l, size_t slot)
{
	assert(slot < l->slot_count);
	return l->slots[slot].admitted > 0;
}
