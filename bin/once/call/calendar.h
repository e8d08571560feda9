/*
 * Computes the periods of `once --slot`, which runs a command once per day, week, month or fixed
 * duration, and formats times for messages.
 *
 * Days, weeks, months and formatted times follow the host's time zone (TZ), including daylight
 * saving time. Periods given as a duration are aligned to the Unix epoch instead.
 */
#ifndef ONCE_CALL_CALENDAR_H
#define ONCE_CALL_CALENDAR_H

#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/num.h"

struct calendar_slot {
	/* strftime(3) format of a calendar period; NULL: a fixed period in UTC. */
	const char *format;
	uint64_t span_ms; /* maximum length of the period */
};

/* The names of the calendar periods, terminated by NULL. */
extern const char *const slot_names[];

/*
 * Parse "day", "week" (ISO 8601), "month" or a duration from 1s to LIMIT_LEASE_S, the longest
 * lifetime that every store can give a result. Return false if text is invalid.
 */
bool slot_parse(const char *text, struct calendar_slot *out);

/*
 * Append the name of the period that contains now_ms (Unix time) to out, such as "2026-12-24". A
 * fixed period is named by its start in seconds since the epoch. Return 0 or, for a calendar
 * period, an error of host_zone_load_local.
 */
[[nodiscard]] int slot_add_name(const struct calendar_slot *slot, uint64_t now_ms, struct buf *out,
				struct err *err);

/*
 * Append time_s, in seconds since the epoch, as a local time such as "2026-12-24 13:30". If the
 * local zone cannot be loaded, the time is in UTC and ends with " UTC".
 */
void calendar_add_time(uint64_t time_s, struct buf *out);

/* Format the time since then_ms (Unix time) in one rounded unit, such as "23h". Return text. */
const char *calendar_age(uint64_t then_ms, char text[static NUM_TEXT_BYTES]);

/* Format a duration in at most two units, such as "41s" or "3m05s". Return text. */
const char *calendar_duration(uint64_t ms, char text[static NUM_TEXT_BYTES]);

#endif
