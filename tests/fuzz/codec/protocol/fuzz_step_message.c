/*
 * Fuzzes the messages between a step and its run. What is accepted must be encoded as the same
 * bytes.
 */
#include "codec/protocol/step_message.h"

#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf again = BUF_INIT(64 << 20);
	struct span rest = span_of(data, size);
	struct step_message m;

	while (step_message_decode(&rest, &m) == 0)
		fuzz_require(step_message_encode(&m, &again) == 0);
	fuzz_require(span_equal(buf_span(&again), span_of(data, size - rest.len)));
	buf_release(&again);
	return 0;
}
