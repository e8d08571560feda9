/*
 * Predicts when Debian's cron starts a job, given a cron expression and a time zone. hbmon uses
 * this to know when a job is due.
 *
 * When the zone's offset changes, as for daylight saving time, some local times are skipped or
 * repeated. The rules are those of cron(8):
 *
 * - A job whose minute or hour field starts with an asterisk follows the clock. It does not run for
 *   skipped times, and runs again for repeated times.
 * - Any other job runs once, at the end of the gap, if its time is skipped. It does not run again
 *   if its time is repeated.
 * - When the clock advances by three hours or more, or goes back by more than three hours, every
 *   job follows the clock.
 *
 * bin/hbmon/job/schedule_open.h creates a schedule from the name of a zone.
 */
#ifndef CORE_SCHEDULE_SCHEDULE_H
#define CORE_SCHEDULE_SCHEDULE_H

#include <stdint.h>

#include "base/err.h"
#include "base/span.h"

struct schedule;
struct time_zone;

/*
 * Create a schedule. The function takes ownership of zone, even if it fails. Return 0, or -EINVAL
 * if the expression is malformed or never matches, as "0 0 30 2 *" does.
 */
[[nodiscard]] int schedule_new(struct schedule **out, struct span expression,
			       struct time_zone *zone, struct err *err);

/* Free a schedule. s may be NULL. */
void schedule_free(struct schedule *s);

/*
 * Return the first start time that is later than after_ms. Both are Unix times in milliseconds.
 * Such a time always exists; the result is UINT64_MAX only if it does not fit.
 */
uint64_t schedule_next(const struct schedule *s, uint64_t after_ms);

/* Return local time minus UTC in the schedule's zone, at a Unix time in milliseconds. */
int32_t schedule_offset_s(const struct schedule *s, uint64_t time_ms);

#endif
