/*
 * Fuzzes the stored formats of a runbook. What is accepted must be encoded as the same bytes.
 */
#include "bin/once/record/format.h"

#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct span bytes = span_of(data, size);
	struct buf again = BUF_INIT(1 << 20);
	struct arena arena = ARENA_INIT;
	struct stored_binding binding;
	struct step_details details;
	struct step_record record;
	struct run_header header;

	if (step_decode(bytes, &arena, &record, &details) == 0) {
		fuzz_require(step_state_names[record.state] != NULL);
		step_encode(&record, &details, &again);
	} else if (run_header_decode(bytes, &header) == 0) {
		run_header_encode(&header, &again);
	} else if (stored_binding_decode(bytes, &binding) == 0) {
		stored_binding_encode(&binding, &again);
	}
	fuzz_require(again.size == 0 || span_equal(buf_span(&again), bytes));
	buf_release(&again);
	arena_release(&arena);
	return 0;
}
