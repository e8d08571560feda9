/*
 * Computes the periods of `once --slot`, which runs a command once per period, and formats local
 * times, ages and durations.
 *
 * A local calendar day lasts 23 to 25 hours, so a fixed 24-hour period in UTC cannot replace it.
 * For example, when daylight saving time begins, a daily job at 01:30 in Berlin starts twice within
 * one UTC day, and its second run would be skipped.
 */
#include "bin/once/call/calendar.h"

#include <inttypes.h>
#include <string.h>
#include <time.h>

#include "base/array.h"
#include "base/num.h"
#include "base/span.h"
#include "cli/host_zone.h"
#include "core/kv/request/limit.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	HOUR_MS = 3600000,
	TEXT_BYTES = 32
};

const char *const slot_names[] = { "day", "week", "month", NULL };

bool slot_parse(const char *text, struct calendar_slot *out)
{
	/* In the order of slot_names, with an extra hour for the end of daylight saving time. */
	static const struct calendar_slot periods[] = {
		{ "%Y-%m-%d", (uint64_t)25 * HOUR_MS },
		{ "%G-W%V", (uint64_t)(7 * 24 + 1) * HOUR_MS },
		{ "%Y-%m", (uint64_t)(31 * 24 + 1) * HOUR_MS },
	};

	for (size_t i = 0; i < ARRAY_COUNT(periods); i++)
		if (span_equal(span_str(text), span_str(slot_names[i]))) {
			*out = periods[i];
			return true;
		}
	*out = (struct calendar_slot){ .format = NULL };
	if (text[strspn(text, "0123456789.smhd")] != '\0')
		return false; /* 1w would start on Thursdays, unlike the calendar's week */
	/* Anything else must be a fixed duration of at least one second. */
	return num_parse_duration(span_str(text), 1000, (uint64_t)LIMIT_LEASE_S * 1000,
				  &out->span_ms) == 0;
}

/* Append time_s in the local time of zone, or in UTC if zone is NULL. */
static void add_time(const char *format, const struct time_zone *zone, uint64_t time_s,
		     struct buf *out)
{
	/* A stored time can have any value, but the arithmetic of zones is limited. */
	int64_t utc_s = (int64_t)num_min(time_s, UINT64_C(1) << 40);
	time_t seconds =
		(time_t)(utc_s + (zone == NULL ? 0 : time_zone_period(zone, utc_s).offset_s));
	char text[TEXT_BYTES] = "";
	struct tm parts = { 0 };

	(void)gmtime_r(&seconds, &parts); /* fails only if the year overflows */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral" /* all formats are constants in this file */
	(void)strftime(text, sizeof(text), format, &parts);
#pragma GCC diagnostic pop
	buf_add_str(out, text);
}

int slot_add_name(const struct calendar_slot *slot, uint64_t now_ms, struct buf *out,
		  struct err *err)
{
	struct time_zone *zone = NULL;
	int r;

	if (slot->format == NULL) {
		/* Round down to the start of the period, and convert that to seconds. */
		buf_addf(out, "%" PRIu64, now_ms / slot->span_ms * slot->span_ms / 1000);
		return 0;
	}
	r = host_zone_load_local(&zone, err);
	if (r < 0)
		return err_wrap(err, r, "cannot determine the slot");
	add_time(slot->format, zone, now_ms / 1000, out);
	time_zone_free(zone);
	return 0;
}

void calendar_add_time(uint64_t time_s, struct buf *out)
{
	struct time_zone *zone = NULL;
	bool is_local = host_zone_load_local(&zone, NULL) == 0;

	add_time(is_local ? "%Y-%m-%d %H:%M" : "%Y-%m-%d %H:%M UTC", zone, time_s, out);
	time_zone_free(zone);
}

const char *calendar_age(uint64_t then_ms, char text[static NUM_TEXT_BYTES])
{
	static const uint64_t units_s[] = { 86400, 3600, 60, 1 };
	uint64_t age_s = (num_max(clock_wall_ms(), then_ms) - then_ms) / 1000;
	size_t i = 0;

	/* Use the largest unit that fits into the age at least twice. */
	while (units_s[i] > 1 && age_s < 2 * units_s[i])
		i++;
	(void)snprintf(text, NUM_TEXT_BYTES, "%u%c", (unsigned)(age_s / units_s[i]), "dhms"[i]);
	return text;
}

const char *calendar_duration(uint64_t ms, char text[static NUM_TEXT_BYTES])
{
	unsigned s = (unsigned)(ms / 1000);

	if (s < 60)
		(void)snprintf(text, NUM_TEXT_BYTES, "%us", s);
	else if (s < 3600)
		(void)snprintf(text, NUM_TEXT_BYTES, "%um%02us", s / 60, s % 60);
	else
		(void)snprintf(text, NUM_TEXT_BYTES, "%uh%02um", s / 3600, s / 60 % 60);
	return text;
}
