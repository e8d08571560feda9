/*
 * Fuzzes the decoder for trace records. The first byte is the record type. An accepted record must
 * round-trip.
 */
#include <string.h>

#include "base/buf.h"
#include "codec/wire_buf.h"
#include "trace/format.h"

#include "fuzz/fuzz.h"

static uint8_t zeros[TRACE_PAYLOAD_BYTES];

/* Decode a record and append its encoding to out. Return false if it is malformed. */
static bool copy(struct span bytes, bool is_boot, struct buf *out)
{
	struct wire_writer w = wire_buf(out);
	struct wire in = wire_reader(bytes);
	static struct trace_event event;
	struct trace_boot boot;
	bool is_good;

	if (is_boot)
		trace_get_boot(&in, &boot);
	else
		trace_get_event(&in, zeros, &event);
	is_good = wire_error(&in) == 0;
	if (is_good && is_boot)
		trace_put_boot(&w, &boot);
	else if (is_good)
		trace_put_event(&w, &event.event);
	fuzz_require(wire_end(&w) == 0);
	if (!is_boot)
		trace_event_release(&event);
	return is_good;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf once = BUF_INIT(TRACE_BLOCK_BYTES), twice = BUF_INIT(TRACE_BLOCK_BYTES);
	bool is_boot = size > 0 && data[0] == TRACE_BOOT;

	if (size > 0 && copy(span_of(data + 1, size - 1), is_boot, &once)) {
		fuzz_require(copy(buf_span(&once), is_boot, &twice));
		fuzz_require(span_equal(buf_span(&once), buf_span(&twice)));
	}
	buf_release(&once);
	buf_release(&twice);
	return 0;
}
