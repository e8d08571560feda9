/*
 * Tests of the IDs that the runs of a job get if their pings have the same rid.
 */
#include "bin/hbmon/job/job_rid.h"

#include "bin/hbmon/job/job_tracker.h"
#include "unit/unit.h"

static void test_job_rid__a_new_run_never_gets_the_id_of_a_retained_run(void **state)
{
	struct job_history h = { .count = 0 };
	struct job_run run = { .id = 0x7001, .start_ms = 1, .phase_ms = 1, .phase = JOB_ENDED };

	(void)state;
	job_history_observe(&h, &run); /* the last success is never trimmed */
	run.status = 1;
	for (int i = 0; i < 5000; i++) {
		run.id = job_rid_next_id(&h, run.id);
		run.start_ms = run.phase_ms = run.phase_ms + 60000;
		job_history_observe(&h, &run);
		job_history_trim(&h);
		assert_int_equal(job_rid_last_use(&h, 0x7001)->start_ms, run.start_ms);
	}
}

/* A container's script has the same process ID, and so the same rid, in every run. */
static void test_job_rid__a_start_does_not_continue_a_run_that_was_killed_long_ago(void **state)
{
	const uint64_t hour_ms = 3600000;
	const struct job_rule rule = { .every_ms = 24 * hour_ms, .grace_ms = hour_ms, .fall = 1 };
	const struct job_ping start = { .kind = JOB_PING_START }, end = { .kind = JOB_PING_END };
	const struct job_run run = { .id = 1, .start_ms = 1, .phase_ms = 1, .phase = JOB_STARTED };

	(void)state;
	for (uint64_t hours = 0; hours <= 24; hours++) {
		struct job_history h = { .count = 0 };

		job_history_observe(&h, &run);
		job_history_pin(&h, &h, &rule, hours * hour_ms);
		assert_int_equal(job_rid_is_reused(&h, &start, h.runs, hours * hour_ms), hours > 2);
		assert_false(job_rid_is_reused(&h, &end, h.runs, hours * hour_ms));
	}
}
