/*
 * Parses the time fields of a cron expression, and finds the local times that match them.
 *
 * Each field becomes a bit set, and a search tests one day after another.
 */
#include "core/schedule/cron.h"

#include <errno.h>

#include "base/array.h"
#include "base/num.h"
#include "codec/time/calendar.h"

#include "base/banned.h"

enum {
	MINUTE,
	HOUR,
	DAY,
	MONTH,
	WEEKDAY,
	FIELDS
};

static const struct field {
	const char *name;
	unsigned min, max;
	const char *names; /* three letters for each value, starting at min */
	const char *hint;
} fields[FIELDS] = {
	{ "minute", 0, 59, "", "0 to 59" },
	{ "hour", 0, 23, "", "0 to 23" },
	{ "day of the month", 1, 31, "", "1 to 31" },
	{ "month", 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec", "1 to 12, or jan to dec" },
	{ "day of the week", 0, 7, "sunmontuewedthufrisat", "0 to 7, or sun to sat" },
};

static const struct {
	const char *name, *expression;
} shorthands[] = {
	{ "@yearly", "0 0 1 1 *" }, { "@annually", "0 0 1 1 *" }, { "@monthly", "0 0 1 * *" },
	{ "@weekly", "0 0 * * 0" }, { "@daily", "0 0 * * *" },    { "@midnight", "0 0 * * *" },
	{ "@hourly", "0 * * * *" },
};

static bool has(uint64_t set, int value)
{
	return (set >> value & 1) != 0;
}

static int parse_value(const struct field *f, struct span text, uint64_t *out, struct err *err)
{
	for (size_t i = 0; f->names[3 * i] != '\0'; i++)
		if (span_case_equal(text, span_of(f->names + 3 * i, 3))) {
			*out = f->min + i;
			return 0;
		}
	if (num_parse(text, f->min, f->max, out) < 0)
		return err_set(err, -EINVAL, "'%.*s' is not a valid %s (use %s)", (int)text.len,
			       text.data, f->name, f->hint);
	return 0;
}

/*
 * Add the values of one list item to the bit set *set. An item is a single value, or a range ("*"
 * or FIRST-LAST) with an optional "/STEP".
 */
static int parse_item(const struct field *field, struct span item, uint64_t *set, struct err *err)
{
	struct span range = span_of(item.data, span_find(item, '/'));
	struct span first_text = span_of(range.data, span_find(range, '-'));
	uint64_t first = field->min, last = field->max, step = 1;
	bool has_step = range.len < item.len;
	bool is_single_value = first_text.len == range.len, has_last = first_text.len < range.len;

	if (has_step && num_parse(span_from(item, range.len + 1), 1, INT32_MAX, &step) < 0)
		return err_set(err, -EINVAL, "the step in '%.*s' is not a positive number",
			       (int)item.len, item.data);
	if (!span_equal(range, SPAN_LITERAL("*"))) {
		if (parse_value(field, first_text, &first, err) < 0)
			return -EINVAL;
		last = first;
		if (is_single_value && has_step)
			return err_set(err, -EINVAL, "a step needs a range (write %u-%u/%u)",
				       (unsigned)first, field->max, (unsigned)step);
		if (has_last &&
		    parse_value(field, span_from(range, first_text.len + 1), &last, err) < 0)
			return -EINVAL;
	}
	if (first > last)
		return err_set(
			err, -EINVAL,
			"the range '%.*s' is reversed, so cron ignores it (write %u-%u,%u-%u)",
			(int)range.len, range.data, (unsigned)first, field->max, field->min,
			(unsigned)last);
	for (uint64_t value = first; value <= last; value += step)
		*set |= UINT64_C(1) << value;
	return 0;
}

/* Parse the five time fields, each a comma-separated list, into *out. Return 0 or -EINVAL. */
static int parse_fields(struct span rest, struct cron *out, struct err *err)
{
	struct span words[FIELDS + 1], item;
	uint64_t sets[FIELDS] = { 0 };
	size_t count = 0;

	while (count <= FIELDS && span_word(&rest, &words[count]))
		count++;
	if (count != FIELDS)
		return err_set(
			err, -EINVAL,
			"expected five fields (minute, hour, day of the month, month and day "
			"of the week, as in '30 2 * * 1-5')");
	for (size_t i = 0; i < FIELDS; i++)
		for (struct span list = words[i]; span_cut(&list, ',', &item);)
			if (parse_item(&fields[i], item, &sets[i], err) < 0)
				return -EINVAL;
	*out = (struct cron){
		.minutes = sets[MINUTE],
		.hours = sets[HOUR],
		.days = sets[DAY],
		.months = sets[MONTH],
		/* Both 0 and 7 mean Sunday, so fold bit 7 into bit 0. */
		.weekdays = (sets[WEEKDAY] | sets[WEEKDAY] >> 7) & 0x7f,
		/* If both day fields are restricted, cron runs on days that match either. */
		.is_either_day = words[DAY].data[0] != '*' && words[WEEKDAY].data[0] != '*',
		.is_fixed_time = words[MINUTE].data[0] != '*' && words[HOUR].data[0] != '*',
	};
	return 0;
}

int cron_parse(struct span expression, struct cron *out, struct err *err)
{
	struct span text = span_trim(expression);

	if (text.len > CRON_EXPRESSION_BYTES)
		return err_set(err, -EINVAL, "the expression is longer than %d bytes",
			       CRON_EXPRESSION_BYTES);
	if (!span_starts(text, SPAN_LITERAL("@")))
		return parse_fields(text, out, err);
	for (size_t i = 0; i < ARRAY_COUNT(shorthands); i++)
		if (span_equal(text, span_str(shorthands[i].name)))
			return parse_fields(span_str(shorthands[i].expression), out, err);
	return err_set(err, -EINVAL,
		       "'%.*s' does not name a time (use @hourly, @daily, @weekly, @monthly or "
		       "@yearly)",
		       (int)text.len, text.data);
}

/* Return the first matching time of a matching day that is not before from_s, or INT64_MAX. */
static int64_t find_in_day(const struct cron *c, int64_t day, int64_t from_s)
{
	for (int hour = 0; hour < 24; hour++) {
		int64_t hour_s = day * CALENDAR_DAY_S + hour * CALENDAR_HOUR_S;

		if (!has(c->hours, hour) || hour_s + CALENDAR_HOUR_S <= from_s)
			continue;
		for (int minute = 0; minute < 60; minute++)
			if (has(c->minutes, minute) && hour_s + minute * 60 >= from_s)
				return hour_s + minute * 60;
	}
	return INT64_MAX;
}

int64_t cron_find(const struct cron *c, int64_t from_s, int64_t until_s)
{
	int64_t day = calendar_day_of(from_s), found_s = INT64_MAX;

	while (found_s == INT64_MAX && day * CALENDAR_DAY_S < until_s) {
		struct calendar_date date = calendar_date_of(day);
		bool is_day = has(c->days, date.day);
		bool is_weekday = has(c->weekdays, calendar_weekday(day));
		bool does_day_match;

		if (!has(c->months, date.month)) {
			day = calendar_month_start(date.year, date.month + 1);
			continue;
		}
		/* If both day fields are restricted, a day needs to match only one of them. */
		if (c->is_either_day)
			does_day_match = is_day || is_weekday;
		else
			does_day_match = is_day && is_weekday;
		if (does_day_match)
			found_s = find_in_day(c, day, from_s);
		day++;
	}
	return found_s < until_s ? found_s : until_s;
}
