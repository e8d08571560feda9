/*
 * Tests single decisions of a runbook. The model in tests/sim/runbook checks that they are safe,
 * but accepts some needless refusals and does not check what they report.
 */
#include "core/runbook/runbook.h"

#include "unit/unit.h"

static struct runbook_step steps[8];
static struct runbook book;

/* Fill the unused entries with a step that changes the decisions if it is read. */
static void begin(void)
{
	for (size_t i = 0; i < ARRAY_COUNT(steps); i++)
		steps[i] = (struct runbook_step){ .is_active = true, .record.state = STEP_RUNNING };
	runbook_init(&book, RUNBOOK_OPEN, steps);
}

static uint32_t add(uint32_t outer, struct step_record record)
{
	uint32_t step = runbook_add(&book, outer, false);

	if (record.state != STEP_NEW)
		runbook_restore(&book, step, &record, false);
	return step;
}

static struct runbook_decision arrive(uint32_t step, struct step_arrival arrival)
{
	uint32_t written;

	while (runbook_next_write(&book, &written))
		runbook_written(&book);
	return runbook_arrive(&book, step, &arrival);
}

#define ADD(outer, ...) add(outer, (struct step_record){ __VA_ARGS__ })
#define ARRIVE(step, ...) arrive(step, (struct step_arrival){ __VA_ARGS__ })

static void test_runbook__a_crashed_step_follows_its_policy(void **state)
{
	static const enum runbook_action actions[] = { [STEP_CRASH_REFUSE] = RUNBOOK_STOP,
						       [STEP_CRASH_RERUN] = RUNBOOK_START,
						       [STEP_CRASH_PROBE] = RUNBOOK_PROBE };

	(void)state;
	for (enum step_crash_policy policy = 0; policy <= STEP_CRASH_PROBE; policy++) {
		begin();
		ADD(RUNBOOK_SCRIPT, .state = STEP_RUNNING);
		assert_int_equal(ARRIVE(1, .on_crash = policy).action, actions[policy]);
	}
}

static void test_runbook__only_a_reported_failure_counts_as_the_steps_own(void **state)
{
	(void)state;
	for (enum step_outcome outcome = 0; outcome <= STEP_NOT_STARTED; outcome++) {
		begin();
		assert_int_equal(ARRIVE(ADD(RUNBOOK_SCRIPT, 0), 0).action, RUNBOOK_START);
		runbook_exit(&book, 1, false);
		runbook_end(&book, 1, outcome, 0);
		assert_int_equal(steps[1].attempt.has_failed, outcome == STEP_REPORTED_FAILURE);
		assert_int_equal(steps[1].record.state == STEP_CRASHED, outcome == STEP_CUT_SHORT);
	}
}

static void test_runbook__the_run_stands_at_the_first_innermost_unfinished_step(void **state)
{
	uint32_t done, outer, inner;

	(void)state;
	begin();
	done = ADD(RUNBOOK_SCRIPT, .state = STEP_DONE, .position = 1);
	assert_true(runbook_is_covered(&book, ADD(done, .state = STEP_FAILED, .position = 2)));
	assert_int_equal(runbook_current(&book), RUNBOOK_SCRIPT);
	ADD(RUNBOOK_SCRIPT, .state = STEP_FAILED, .position = 5);
	outer = ADD(RUNBOOK_SCRIPT, .state = STEP_FAILED, .position = 3);
	inner = ADD(outer, .state = STEP_CRASHED, .position = 4);
	ADD(RUNBOOK_SCRIPT, .state = STEP_PENDING, .position = 6);
	assert_int_equal(runbook_current(&book), inner);
	assert_false(runbook_is_covered(&book, inner));
}

static void test_runbook__a_changed_command_is_reported_for_a_failed_step(void **state)
{
	(void)state;
	for (uint64_t command = 1; command <= 2; command++) {
		begin();
		ADD(RUNBOOK_SCRIPT, .state = STEP_FAILED, .definition.command = 1);
		assert_int_equal(ARRIVE(1, .definition.command = command).reason,
				 command == 1 ? RUNBOOK_NO_REASON : RUNBOOK_CHANGED_COMMAND);
	}
}

static void test_runbook__a_step_in_doubt_is_reported_after_a_sibling_has_stopped(void **state)
{
	(void)state;
	begin();
	ADD(RUNBOOK_SCRIPT, .state = STEP_CRASHED, .position = 1);
	ADD(RUNBOOK_SCRIPT, .state = STEP_CRASHED, .position = 2);
	ADD(RUNBOOK_SCRIPT, .state = STEP_FAILED, .position = 3);
	assert_int_equal(ARRIVE(1, 0).reason, RUNBOOK_IN_DOUBT);
	assert_int_equal(ARRIVE(2, 0).reason, RUNBOOK_IN_DOUBT);
	assert_int_equal(ARRIVE(3, 0).reason, RUNBOOK_SIBLING_STOPPED);
}

static void test_runbook__a_key_is_refused_elsewhere_and_after_its_expiry(void **state)
{
	struct step_binding binding = { .place = 7 };

	(void)state;
	begin();
	ARRIVE(ADD(RUNBOOK_SCRIPT, 0), 0);
	assert_int_equal(runbook_bind(&book, 1, &binding, 7).action, RUNBOOK_PROCEED);
	assert_int_equal(runbook_bind(&book, 1, &binding, 8).reason, RUNBOOK_KEY_ELSEWHERE);
	binding.has_expired = true;
	assert_int_equal(runbook_bind(&book, 1, &binding, 7).reason, RUNBOOK_KEY_EXPIRED);
}

static void test_runbook__a_script_without_steps_finishes(void **state)
{
	(void)state;
	begin();
	steps[1].is_reached = true; /* an unused entry */
	runbook_exit(&book, RUNBOOK_SCRIPT, false);
	assert_int_equal(runbook_finish(&book, true).action, RUNBOOK_PROCEED);
}
