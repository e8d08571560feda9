/*
 * Fuzzes the record of a step. What is accepted must be encoded as the same bytes.
 */
#include "client/recipes/step_record.h"

#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf again = BUF_INIT(1 << 20);
	struct step_record r;

	if (step_record_decode(span_of(data, size), &r) < 0)
		return 0;
	fuzz_require(step_state_names[r.state] != NULL);
	step_record_encode(&r, &again);
	fuzz_require(span_equal(buf_span(&again), span_of(data, size)));
	buf_release(&again);
	return 0;
}
