/*
 * Fuzzes the search of a change log. The input is its text. Whatever it contains, a final row
 * decides the result, unless its verdict is NEW.
 */
#include "bin/ckcheck/status/change_log.h"

#include <string.h>

#include "base/buf.h"
#include "fuzz/fuzz.h"

static bool is_changed_after(struct buf *text, const char *row, char time[static CLOCK_TEXT_BYTES])
{
	buf_add_str(text, row);
	return change_log_ends_with_change(buf_span(text), SPAN_LITERAL("a"), time);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf text = BUF_INIT(size + 100);
	char time[CLOCK_TEXT_BYTES];
	bool is_changed;

	buf_add(&text, span_of(data, size));
	is_changed = is_changed_after(&text, "\n", time);
	fuzz_require(is_changed_after(&text, "t1\tNEW\ta\t\n", time) == is_changed);
	fuzz_require(!is_changed_after(&text, "t2\tFAILED\ta\t\n", time));
	fuzz_require(is_changed_after(&text, "t3\tCHANGED\ta\t\n", time));
	fuzz_require(strcmp(time, "t3") == 0);
	buf_release(&text);
	return 0;
}
