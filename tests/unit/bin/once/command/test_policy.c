/*
 * Tests of the decisions about attempts, which all verbs of `once` share.
 */
#include "bin/once/command/policy.h"

#include "unit/unit.h"

static const struct recorded_result failed = { .code = 1 }, ssh_failed = { .code = 255 },
				    late = { .code = 124 },
				    killed = { .end = RECORDED_KILLED, .code = 137 },
				    timed_out = { .end = RECORDED_TIMED_OUT, .code = 124 };

/* Return one letter for the verdict of each kind: key, step, runbook and try. */
static const char *verdicts(struct command_options o, struct attempt_facts a)
{
	static char text[ATTEMPT_OF_TRY + 2];
	enum recorded_end end;

	for (a.kind = ATTEMPT_OF_KEY; a.kind <= ATTEMPT_OF_TRY; a.kind++)
		text[a.kind] = "LCUR"[attempt_judge(&o, &a, &end)];
	return text;
}

static void check(struct command_options o, struct recorded_result r, const char *expected)
{
	o.retries = 2;
	assert_string_equal(verdicts(o, (struct attempt_facts){ .result = r, .retry = 1 }),
			    expected);
	assert_string_equal(verdicts(o, (struct attempt_facts){ .result = r, .retry = 2 }), "LLLL");
}

static enum recorded_end end_of(struct command_options o, struct recorded_result r)
{
	enum recorded_end end;

	(void)attempt_judge(&o, &(struct attempt_facts){ .result = r }, &end);
	return end;
}

static void test_policy__only_a_wanted_failure_is_retried(void **state)
{
	(void)state;
	check((struct command_options){}, (struct recorded_result){}, "LLLL");
	check((struct command_options){ .retry_on = "1-255" }, (struct recorded_result){}, "LLLL");
	check((struct command_options){}, failed, "RRRR");
	check((struct command_options){ .retry_on = "7,1-3" }, failed, "RRRR");
	check((struct command_options){ .retry_on = "7" }, failed, "LLLL");
}

static void test_policy__a_crash_is_retried_only_with_permission(void **state)
{
	(void)state;
	check((struct command_options){}, killed, "UURU");
	check((struct command_options){}, timed_out, "UURR");
	check((struct command_options){}, ssh_failed, "UURR");
	check((struct command_options){}, late, "UURR");
	check((struct command_options){ .retry_on = "124" }, late, "RRRR");
	check((struct command_options){ .on_crash = "rerun" }, late, "RRRR");
	check((struct command_options){ .retry_on = "1-255" }, killed, "UURR");
	check((struct command_options){ .retry_on = "124" }, timed_out, "UURR");
	check((struct command_options){ .retry_on = "255" }, ssh_failed, "RRRR");
	check((struct command_options){ .on_crash = "refuse" }, killed, "UURU");
	check((struct command_options){ .on_crash = "ask:true" }, killed, "URRU");
	check((struct command_options){ .on_crash = "rerun" }, killed, "RRRU");
}

static void test_policy__a_signal_cancels_any_retry(void **state)
{
	const struct command_options o = { .on_crash = "rerun", .retry_on = "1-255" };

	(void)state;
	check(o, (struct recorded_result){ .code = 1, .end_signal = SIGTERM }, "CCCC");
	check(o, (struct recorded_result){ .end = RECORDED_INTERRUPTED, .code = 130 }, "CCCC");
}

static void test_policy__statuses_124_and_255_are_crashes(void **state)
{
	const struct command_options none = {}, retries = { .retries = 1 };
	const struct command_options listed = { .retry_on = "124,255" };

	(void)state;
	assert_int_equal(end_of(none, failed), RECORDED_EXITED);
	assert_int_equal(end_of(none, late), RECORDED_EXITED_LATE);
	assert_int_equal(end_of(retries, late), RECORDED_EXITED_LATE);
	assert_int_equal(end_of(listed, late), RECORDED_EXITED);
	assert_int_equal(end_of(listed, timed_out), RECORDED_TIMED_OUT);
	assert_int_equal(end_of(retries, ssh_failed), RECORDED_KILLED);
	assert_int_equal(end_of(listed, ssh_failed), RECORDED_EXITED);
}

static void test_policy__the_pause_doubles_up_to_a_minute(void **state)
{
	const struct command_options o = COMMAND_OPTIONS_DEFAULTS;

	(void)state;
	assert_int_equal(attempt_pause_ms(&o, 0, 0), 1000);
	assert_int_equal(attempt_pause_ms(&o, 0, 500), 500);
	assert_int_equal(attempt_pause_ms(&o, 3, 0), 8000);
	assert_int_equal(attempt_pause_ms(&o, 999, 0), 60'000);
}

static void test_policy__a_maximum_limits_the_pause_or_fixes_it(void **state)
{
	struct command_options o = { .retry_delay_ms = 5000, .retry_max_ms = 600'000 };

	(void)state;
	assert_int_equal(attempt_pause_ms(&o, 0, 7), 4993);
	assert_int_equal(attempt_pause_ms(&o, 999, 0), 600'000);
	o.retry_max_ms = 5000;
	assert_int_equal(attempt_pause_ms(&o, 0, 7), 5000);
	assert_int_equal(attempt_pause_ms(&o, 30, 7), 5000);
	o.retry_max_ms = 200;
	assert_int_equal(attempt_pause_ms(&o, 0, 7), 200);
}

static void test_policy__a_text_in_the_output_retries_no_success_and_no_crash(void **state)
{
	const char *texts[] = { "a.c", "Refused" };
	struct command_options o = { .retries = 2, .retry_texts = { .count = 2, .items = texts } };
	struct attempt_facts match = { .has_retry_text = true };

	(void)state;
	assert_true(command_options_match_output(&o, SPAN_LITERAL("x\0connection REFUSED")));
	assert_false(command_options_match_output(&o, SPAN_LITERAL("abc refuse")));
	assert_string_equal(verdicts(o, match), "LLLL");
	match.result = killed;
	assert_string_equal(verdicts(o, match), "UURU");
	check(o, failed, "LLLL");
	check(o, timed_out, "UURR");
	check(o, late, "UURR");
	o.retry_on = "124,7";
	match.result = failed;
	assert_string_equal(verdicts(o, match), "RRRR");
	check(o, failed, "LLLL");
	check(o, (struct recorded_result){ .code = 7 }, "RRRR");
}
