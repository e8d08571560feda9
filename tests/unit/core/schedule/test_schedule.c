/*
 * Tests of invalid expressions and extreme dates. tests/e2e/hbmon/schedule.bats compares ordinary
 * schedules with other implementations.
 */
#include "core/schedule/schedule.h"

#include <errno.h>
#include <time.h>

#include "codec/time/calendar.h"
#include "codec/time/time_zone.h"

#include "unit/unit.h"

static const char berlin[] = "CET-1CEST,M3.5.0,M10.5.0/3";

static int open_in(struct schedule **out, const char *expression, const char *rule, struct err *err)
{
	struct time_zone *zone;

	assert_int_equal(time_zone_parse_rule(&zone, span_str(rule)), 0);
	return schedule_new(out, span_str(expression), zone, err);
}

static uint64_t utc_ms(int year, int month, int day, int hour)
{
	struct tm t = {
		.tm_year = year - 1900, .tm_mon = month - 1, .tm_mday = day, .tm_hour = hour
	};

	return (uint64_t)timegm(&t) * 1000;
}

static uint64_t next(const char *expression, const char *rule, uint64_t after_ms)
{
	struct schedule *s;
	uint64_t next_ms;

	assert_int_equal(open_in(&s, expression, rule, NULL), 0);
	next_ms = schedule_next(s, after_ms);
	schedule_free(s);
	return next_ms;
}

static void test_schedule__an_invalid_expression_is_explained(void **state)
{
	static const char *const cases[][2] = {
		{ "", "expected five fields" },
		{ "0 0 * *", "expected five fields" },
		{ "0 0 * * * backup", "expected five fields" },
		{ "60 * * * *", "'60' is not a valid minute" },
		{ "0 24 * * *", "'24' is not a valid hour" },
		{ "0 0 0 * *", "'0' is not a valid day of the month" },
		{ "0 0 * mon *", "'mon' is not a valid month" },
		{ "0 0 * * 8", "'8' is not a valid day of the week" },
		{ "1,,2 * * * *", "'' is not a valid minute" },
		{ "*/0 * * * *", "not a positive number" },
		{ "5/10 * * * *", "write 5-59/10" },
		{ "0 22-2 * * *", "write 22-23,0-2" },
		{ "@reboot", "does not name a time" },
		{ "0 0 30 2 *", "never matches" },
		{ "* 2 25-31 3 */7", "never matches" }, /* only in the skipped hour */
	};
	struct schedule *s;
	struct err err;

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
		assert_int_equal(open_in(&s, cases[i][0], berlin, &err), -EINVAL);
		print_message("# %s: %s\n", cases[i][0], err.text);
		assert_non_null(strstr(err.text, cases[i][1]));
	}
}

static void test_schedule__shorthands_stand_for_their_fields(void **state)
{
	uint64_t now_ms = utc_ms(2026, 6, 10, 7);

	(void)state;
	assert_int_equal(next("@hourly", "UTC0", now_ms), utc_ms(2026, 6, 10, 8));
	assert_int_equal(next("@daily", "UTC0", now_ms), utc_ms(2026, 6, 11, 0));
	assert_int_equal(next("@midnight", "UTC0", now_ms), utc_ms(2026, 6, 11, 0));
	assert_int_equal(next("@weekly", "UTC0", now_ms), utc_ms(2026, 6, 14, 0));
	assert_int_equal(next("@monthly", "UTC0", now_ms), utc_ms(2026, 7, 1, 0));
	assert_int_equal(next("@yearly", "UTC0", now_ms), utc_ms(2027, 1, 1, 0));
	assert_int_equal(next("@annually", "UTC0", now_ms), utc_ms(2027, 1, 1, 0));
}

static void test_schedule__distant_times_are_found(void **state)
{
	(void)state;
	/* February 29 falls on a Sunday in 2088, and then in 2128. */
	assert_int_equal(next("0 1 29 2 */7", berlin, utc_ms(2088, 3, 1, 0)),
			 utc_ms(2128, 2, 29, 0));
	assert_int_equal(next("* * * * *", berlin, 59999), 60000);
	assert_int_equal(next("* * * * *", berlin, UINT64_MAX), UINT64_MAX);
}

static void test_schedule__rules_may_name_days_of_the_year(void **state)
{
	uint64_t leap_ms = utc_ms(2028, 2, 29, 0), new_year_ms = utc_ms(2028, 1, 1, 0);

	(void)state;
	assert_int_equal(next("0 12 * * *", "AAA0BBB,J60,J300", leap_ms), utc_ms(2028, 2, 29, 12));
	assert_int_equal(next("0 12 * * *", "AAA0BBB,59,300", leap_ms), utc_ms(2028, 2, 29, 11));
	/* RFC 9636, section 3.3.1: daylight saving time all year. */
	assert_int_equal(next("0 12 * * *", "EST5EDT,0/0,J365/25", new_year_ms),
			 utc_ms(2028, 1, 1, 16));
}

static void test_schedule__the_calendar_agrees_with_libc(void **state)
{
	(void)state;
	for (int64_t day = -CALENDAR_CYCLE_DAYS; day < CALENDAR_CYCLE_DAYS; day++) {
		struct calendar_date date = calendar_date_of(day);
		time_t time_s = day * CALENDAR_DAY_S + 1;
		struct tm t;

		assert_non_null(gmtime_r(&time_s, &t));
		assert_int_equal(calendar_day_of(time_s), day);
		assert_int_equal(date.year, t.tm_year + 1900);
		assert_int_equal(date.month, t.tm_mon + 1);
		assert_int_equal(date.day, t.tm_mday);
		assert_int_equal(calendar_weekday(day), t.tm_wday);
	}
}
