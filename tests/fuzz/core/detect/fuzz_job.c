/*
 * Fuzzes the record of a job, which comes from other monitors and from disk. An accepted record
 * must round-trip, and its evaluation must end with a next change that is in the future.
 */
#include "core/detect/job_record.h"

#include "fuzz/fuzz.h"

static void evaluate(const struct job_record *record, uint64_t max_run_ms, uint64_t now_ms)
{
	struct job_rule rule = { .every_ms = 60000, .grace_ms = 1000, .max_run_ms = max_run_ms };
	struct job_state state = job_evaluate(&record->history, &rule, now_ms);

	fuzz_require(state.change_ms > now_ms && state.missed_ms <= now_ms);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct job_record one, all = { .declaration = 0 };
	uint8_t bytes[JOB_RECORD_BYTES];
	uint64_t now_ms;

	if (!job_record_read(&one, span_of(data, size)))
		return 0;
	fuzz_require(
		span_equal(span_of(bytes, job_record_write(&one, bytes)), span_of(data, size)));
	job_record_merge(&all, &one, true);
	job_record_merge(&all, &one, false);
	job_record_finish(&all);
	fuzz_require(all.history.count <= one.history.count);
	now_ms = job_record_latest_ms(&one);
	evaluate(&all, 1000, now_ms);
	evaluate(&all, 0, now_ms); /* the default run limit */
	return 0;
}
