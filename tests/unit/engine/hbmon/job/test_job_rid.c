/*
 * Tests of the IDs that the runs of a job get if their pings have the same rid.
 */
#include "engine/hbmon/job/job_rid.h"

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
