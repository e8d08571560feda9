/*
 * Tests of --slot keys across daylight saving time changes. They use Berlin's rule, spelled out in
 * TZ so that no time zone database is needed.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include <stdlib.h>

#include "unit/unit.h"

#include "bin/once/call/calendar.h"

enum {
	HOUR_S = 3600
};

static void key_is(const char *slot, uint64_t time_s, const char *key)
{
	struct buf b = BUF_INIT(100);
	struct calendar_slot s;

	assert_int_equal(setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1), 0);
	assert_true(slot_parse(slot, &s));
	buf_add_str(&b, "job.");
	assert_int_equal(slot_add_name(&s, time_s * 1000, &b, NULL), 0);
	assert_string_equal(b.data, key);
	buf_release(&b);
}

static void test_once_calendar__days_stay_distinct_when_dst_begins(void **state)
{
	const uint64_t before = 1774744200; /* 2026-03-29 01:30, 30 minutes before the change */

	(void)state;
	key_is("day", before, "job.2026-03-29");
	key_is("day", before + 23 * HOUR_S, "job.2026-03-30"); /* 01:30 again */
	/* With 24-hour slots, which follow UTC, both times fall into the same slot. */
	key_is("24h", before, "job.1774742400");
	key_is("24h", before + 23 * HOUR_S, "job.1774742400");
}

static void test_once_calendar__a_25_hour_day_is_one_slot(void **state)
{
	const uint64_t midnight = 1792879200; /* 2026-10-25 00:00 in Berlin */
	struct calendar_slot day;

	(void)state;
	key_is("day", midnight - 1, "job.2026-10-24");
	key_is("day", midnight, "job.2026-10-25");
	key_is("day", midnight + 25 * HOUR_S - 1, "job.2026-10-25");
	key_is("day", midnight + 25 * HOUR_S, "job.2026-10-26");
	assert_true(slot_parse("day", &day));
	assert_int_equal(day.span_ms, 25 * HOUR_S * 1000); /* the retention of a result */
}

static void test_once_calendar__weeks_and_months_have_calendar_keys(void **state)
{
	(void)state;
	key_is("week", 1798758000, "job.2026-W53"); /* 2027-01-01 */
	key_is("month", 1798758000, "job.2027-01");
	key_is("month", 1798758000 - 1, "job.2026-12");
}

static void test_once_calendar__invalid_slot_names_are_rejected(void **state)
{
	struct calendar_slot s;

	(void)state;
	assert_false(slot_parse("", &s));
	assert_false(slot_parse("days", &s));
	assert_false(slot_parse("1ms", &s));
	assert_false(slot_parse("1w", &s));
	assert_true(slot_parse("1h", &s));
}
