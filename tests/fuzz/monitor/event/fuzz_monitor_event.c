/*
 * Fuzzes the parser for the monitor's event log. The input is a line of column names and an event
 * line. An accepted event must round-trip.
 */
#include "monitor/event/event.h"

#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct event_columns columns, all;
	struct span line = span_of(data, size), names;
	struct event *e = NULL, *again;
	char a[EVENT_TEXT_BYTES], b[EVENT_TEXT_BYTES];
	struct out out;

	if (size <= 1 << 16 && span_cut(&line, '\n', &names) && event_load_columns(names, &columns))
		e = event_load(line, &columns);
	if (e == NULL)
		return 0;
	out_open(&out, -1);
	event_save_columns(&out);
	fuzz_require(event_load_columns(out_drain(&out), &all));
	event_save(e, &out);
	again = event_load(out_drain(&out), &all);
	fuzz_require(again != NULL);
	for (const struct event_field *f = event_fields; f->name != NULL; f++)
		fuzz_require(f->type == EVENT_FIELD_TIME
				     ? event_field_number(e, f) == event_field_number(again, f)
				     : span_equal(event_field_text(e, f, a),
						  event_field_text(again, f, b)));
	event_release(again);
	event_release(e);
	out_release(&out);
	return 0;
}
