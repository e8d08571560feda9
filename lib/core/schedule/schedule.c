/*
 * Predicts when cron next starts a job in a given time zone.
 *
 * The search combines core/schedule/cron.h, which works in local time, with the offsets of a zone.
 */
#include "core/schedule/schedule.h"

#include <errno.h>

#include "base/mem.h"
#include "base/num.h"
#include "codec/time/calendar.h"
#include "codec/time/time_zone.h"
#include "core/schedule/cron.h"

#include "base/banned.h"

enum {
	SHIFT_MAX_S = 3 * CALENDAR_HOUR_S /* cron treats a larger shift as a correction */
};

struct schedule {
	struct cron cron;
	struct time_zone *zone;
};

static int64_t later(int64_t a, int64_t b)
{
	return a > b ? a : b;
}

static int64_t earlier(int64_t a, int64_t b)
{
	return a < b ? a : b;
}

/*
 * Return the first start time that is not before from_s, or -1 if there is none. The search ends
 * after one full cycle of the calendar under the zone's final rule.
 *
 * The loop visits the periods with a constant offset. It starts early enough to notice that from_s
 * lies in a repeated interval.
 */
static int64_t find(const struct schedule *s, int64_t from_s)
{
	int64_t limit_s = later(from_s, time_zone_regular_from(s->zone) + CALENDAR_DAY_S) +
			  (int64_t)CALENDAR_CYCLE_DAYS * CALENDAR_DAY_S;
	int64_t start_s = from_s - SHIFT_MAX_S - 1;
	/* The latest local time that the clock has reached. */
	int64_t reached_s = start_s + time_zone_period(s->zone, start_s).offset_s;

	while (start_s < limit_s) {
		struct time_zone_period period = time_zone_period(s->zone, start_s);
		int64_t end_s = earlier(period.end_s, limit_s);
		int64_t local_start_s = start_s + period.offset_s;
		int64_t local_end_s = end_s + period.offset_s;
		/* Positive if the period begins by skipping local times, negative if it repeats. */
		int64_t shift_s = local_start_s - reached_s;
		bool is_correction = shift_s >= SHIFT_MAX_S || shift_s < -SHIFT_MAX_S;
		int64_t local_from_s, found_s;

		/*
		 * If the job follows the clock, skipped times are not made up for, and repeated
		 * times count again. A very large shift (a correction) makes every job do so.
		 */
		if (!s->cron.is_fixed_time || is_correction)
			reached_s = local_start_s;
		/*
		 * The local times from reached_s to local_start_s were skipped. If the job was due
		 * at one of them, it runs at the end of that gap.
		 */
		if (start_s >= from_s &&
		    cron_find(&s->cron, reached_s, local_start_s) < local_start_s)
			return start_s;
		/* Search the period itself, except for local times that were reached before. */
		local_from_s = later(reached_s, later(start_s, from_s) + period.offset_s);
		found_s = cron_find(&s->cron, local_from_s, local_end_s);
		if (found_s < local_end_s)
			return found_s - period.offset_s;
		reached_s = later(reached_s, local_end_s);
		start_s = end_s;
	}
	return -1;
}

int schedule_new(struct schedule **out, struct span expression, struct time_zone *zone,
		 struct err *err)
{
	struct schedule *s = mem_zalloc(1, sizeof(*s));
	int r = cron_parse(expression, &s->cron, err);

	s->zone = zone;
	/* Search from when the zone's final rule applies, so that a match recurs forever. */
	if (r == 0 && find(s, time_zone_regular_from(zone) + CALENDAR_DAY_S) < 0)
		r = err_set(err, -EINVAL,
			    "the schedule never matches (check that the day exists in the month, "
			    "and that daylight saving time does not skip the hour)");
	if (r < 0) {
		schedule_free(s);
		return r;
	}
	*out = s;
	return 0;
}

void schedule_free(struct schedule *s)
{
	if (s == NULL)
		return;
	time_zone_free(s->zone);
	mem_free(s);
}

uint64_t schedule_next(const struct schedule *s, uint64_t after_ms)
{
	int64_t next_s = find(s, (int64_t)(after_ms / 1000) + 1);
	uint64_t next_ms;

	return next_s >= 0 && num_mul((uint64_t)next_s, 1000, &next_ms) ? next_ms : UINT64_MAX;
}

int32_t schedule_offset_s(const struct schedule *s, uint64_t time_ms)
{
	return time_zone_period(s->zone, (int64_t)(time_ms / 1000)).offset_s;
}
