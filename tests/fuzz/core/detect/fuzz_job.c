/*
 * Fuzzes the parser for a line of the monitor's job state file. An accepted line must round-trip.
 */
#include "core/detect/job.h"

#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf line = BUF_INIT(1 << 17);
	struct job_state j, again;
	struct span name, name_again;

	if (size > 1 << 16 || !job_read(&j, &name, 0, span_of(data, size)))
		return 0;
	job_write(&j, name, 0, &line);
	fuzz_require(job_read(&again, &name_again, 0, buf_span(&line)));
	fuzz_require(span_equal(name, name_again));
	fuzz_require(again.state == j.state && again.cause == j.cause && again.status == j.status);
	fuzz_require(again.run == j.run && again.ended == j.ended && again.due_ms == j.due_ms);
	buf_release(&line);
	return 0;
}
