/*
 * Input: the names of fields and an event, two lines of the file in which a monitor keeps events.
 * An event that is read is written again as a line that means the same.
 */
#include "monitor/event/event.h"

#include "fuzz/fuzz.h"

/* What the fuzzer links has the library alone. */
#include "monitor/event/event.c"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct event_columns columns, all;
	struct span line = span_of(data, size), names;
	struct event *e = NULL, *again;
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
		fuzz_require(is_bytes(f)
				     ? span_equal(event_bytes(e, f), event_bytes(again, f))
				     : event_field_number(e, f) == event_field_number(again, f));
	event_release(again);
	event_release(e);
	out_release(&out);
	return 0;
}
