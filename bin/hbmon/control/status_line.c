/*
 * Parses the lines of the status table that a monitor returns to clients such as `hbmon status`.
 *
 * Timestamps have the format of clock_text: "2026-12-24T03:12:45.678Z".
 */
#include "bin/hbmon/control/status_line.h"

#include "base/num.h"

#include "base/banned.h"

const char *const status_field_names[STATUS_FIELDS] = {
	"name",  "state", "cause", "since", "silent_ms",    "number", "address",  "condition",
	"blame", "type",  "group", "zone",  "acknowledged", "health", "severity",
};

bool status_line_read(struct span *text, struct status_line *out)
{
	struct span line, mark;

	if (!span_cut(text, '\n', &line) || line.len == 0)
		return false;
	*out = (struct status_line){ .field = { { .len = 0 } } };
	for (size_t i = 0; i < STATUS_FIELDS; i++)
		if (!span_cut(&line, '\t', &out->field[i]))
			break;
	out->is_stale = span_cut(&line, '\t', &mark) && span_equal(mark, SPAN_LITERAL("stale"));
	for (size_t i = 0; i < STATUS_DETAILS; i++)
		if (!span_cut(&line, '\t', &out->detail[i]))
			break;
	return true;
}

uint64_t status_time_ms(struct span text)
{
	enum {
		YEAR,
		MONTH,
		DAY,
		HOUR,
		MINUTE,
		SECOND,
		MILLISECOND,
		PARTS
	};
	static const uint8_t from[PARTS] = { 0, 5, 8, 11, 14, 17, 20 }; /* offsets in the text */
	static const uint8_t size[PARTS] = { 4, 2, 2, 2, 2, 2, 3 };
	uint64_t part[PARTS];
	struct tm time;

	for (size_t i = 0; i < PARTS; i++)
		if (text.len < sizeof("2026-12-24T03:12:45.678Z") - 1 ||
		    num_parse(span_of(text.data + from[i], size[i]), 0, 9999, &part[i]) < 0)
			return 0;
	time = (struct tm){ .tm_year = (int)part[YEAR] - 1900,
			    .tm_mon = (int)part[MONTH] - 1,
			    .tm_mday = (int)part[DAY],
			    .tm_hour = (int)part[HOUR],
			    .tm_min = (int)part[MINUTE],
			    .tm_sec = (int)part[SECOND] };
	return (uint64_t)timegm(&time) * 1000 + part[MILLISECOND];
}
