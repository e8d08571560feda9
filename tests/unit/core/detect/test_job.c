/*
 * Tests for monitoring scheduled jobs: missed runs, and late or duplicate reports.
 */
#include "core/detect/job.h"

#include "unit/unit.h"

enum {
	HOUR = 3600000
};

static struct job_run run_at(uint64_t hour)
{
	return (struct job_run){
		.run = hour, .began_ms = hour * HOUR, .every_ms = 24 * HOUR, .grace_ms = HOUR
	};
}

/* Report the start and the end of a run. Return whether the end caused a state change. */
static bool pass(struct job_state *j, uint64_t hour, uint8_t status)
{
	struct job_run r = run_at(hour);

	(void)job_begin(j, &r);
	return job_end(j, &r, status);
}

static void test_job__a_missed_run_is_reported_once(void **state)
{
	struct job_state j = { .due_ms = UINT64_MAX };

	(void)state;
	assert_true(pass(&j, 1, 0));
	assert_int_equal(j.state, PEER_UP);
	assert_false(job_tick(&j, 26 * HOUR - 1));
	assert_true(job_tick(&j, 26 * HOUR));
	assert_int_equal(j.cause, PEER_MISSED);
	assert_false(job_tick(&j, 90 * HOUR));
	assert_true(pass(&j, 91, 0));
	assert_int_equal(j.state, PEER_UP);
	assert_false(pass(&j, 115, 0)); /* a normal run is not a change */
}

static void test_job__each_failure_is_reported_and_duplicates_are_ignored(void **state)
{
	struct job_state j = { .due_ms = UINT64_MAX };
	struct job_run first = run_at(1), second = run_at(25);

	(void)state;
	assert_true(pass(&j, 1, 3));
	assert_int_equal(j.status, 3);
	assert_false(job_end(&j, &first, 3));
	assert_true(pass(&j, 25, 3));
	assert_false(job_begin(&j, &second));
	assert_false(job_begin(&j, &first));
	assert_false(job_end(&j, &first, 0));
	assert_int_equal(j.changes, 2);
}

static void test_job__an_unfinished_run_is_detected_when_the_next_starts(void **state)
{
	struct job_state j = { .due_ms = UINT64_MAX };
	struct job_run first = run_at(1), second = run_at(25);

	(void)state;
	assert_false(job_begin(&j, &first));
	assert_true(job_begin(&j, &second));
	assert_int_equal(j.cause, PEER_GONE);
	assert_true(job_end(&j, &second, 0));
}

static void test_job__the_failure_of_an_overtaken_run_is_reported_once(void **state)
{
	struct job_state j = { .due_ms = UINT64_MAX };
	struct job_run slow = run_at(1), slower = run_at(2), slowest = run_at(3);

	(void)state;
	assert_false(job_begin(&j, &slow));
	assert_true(pass(&j, 4, 0));
	assert_true(job_end(&j, &slow, 3));
	assert_int_equal(j.state, PEER_DOWN);
	assert_int_equal(j.status, 3);
	assert_false(job_end(&j, &slowest, 0)); /* an old success does not clear it */
	assert_true(pass(&j, 5, 0));
	assert_false(job_end(&j, &slow, 3));
	assert_true(job_end(&j, &slower, 4)); /* its start was never reported */
	assert_int_equal(j.due_ms, 30 * (uint64_t)HOUR);
}

static void test_job__resending_a_long_spool_changes_nothing(void **state)
{
	struct job_state j = { .due_ms = UINT64_MAX };

	(void)state;
	for (uint64_t hour = 1; hour <= 3 * JOB_FAILURES; hour++)
		assert_true(pass(&j, hour, 1));
	for (uint64_t hour = 1; hour <= 3 * JOB_FAILURES; hour++)
		assert_false(pass(&j, hour, 1));
}

static void test_job__a_backward_clock_step_does_not_hide_a_run(void **state)
{
	struct job_state j = { .due_ms = UINT64_MAX };
	struct job_run r = run_at(49), late = run_at(1);

	(void)state;
	assert_true(pass(&j, 25, 0));
	r.run = 20;
	assert_false(job_begin(&j, &r));
	assert_true(job_end(&j, &r, 3));
	assert_int_equal(j.due_ms, 74 * (uint64_t)HOUR);
	assert_false(job_end(&j, &r, 3));
	assert_false(job_end(&j, &late, 0)); /* an older run is still ignored */
	r = run_at(73);
	r.run = 10;
	assert_true(job_end(&j, &r, 0)); /* its start report was lost */
	assert_int_equal(j.state, PEER_UP);
	assert_false(job_tick(&j, 98 * (uint64_t)HOUR - 1));
}

static void test_job__a_state_file_line_round_trips(void **state)
{
	struct job_state j = { .due_ms = UINT64_MAX }, read;
	struct buf line = BUF_INIT(1000);
	struct span name;

	(void)state;
	assert_true(pass(&j, 500, 3));
	job_write(&j, SPAN_LITERAL("backup"), 1000, &line);
	assert_true(job_read(&read, &name, 400, buf_span(&line)));
	assert_span(name, "backup");
	assert_int_equal(read.due_ms, j.due_ms + 600);
	assert_int_equal(read.began_ms, j.began_ms + 600);
	assert_int_equal(read.state, PEER_DOWN);
	assert_int_equal(read.ended, 500);
	assert_false(pass(&read, 500, 3));
	for (size_t size = 0; size + 10 <= line.size; size++)
		assert_false(job_read(&read, &name, 0, span_of(line.data, size)));
	buf_add_str(&line, "\t1");
	assert_false(job_read(&read, &name, 0, buf_span(&line)));
	buf_release(&line);
}
