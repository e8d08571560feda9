/*
 * Fuzzes the parser for the monitor's event log. The input is an event line.
 * An accepted event must round-trip.
 */
#include "bin/hbmon/event/event.h"

#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct event *e = NULL, *again;
	char a[EVENT_TEXT_BYTES], b[EVENT_TEXT_BYTES];
	struct out out;

	if (size <= 1 << 16)
		e = event_load(span_of(data, size));
	if (e == NULL)
		return 0;
	out_open(&out, -1);
	event_save(e, &out);
	again = event_load(out_drain(&out));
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
