/*
 * Tests of parsing escalation steps.
 */
#include "monitor/action/escalation.h"
#include "unit/unit.h"

static void test_escalation__commands_may_contain_commas_and_steps_must_be_ordered(void **state)
{
	struct escalation_step steps[ESCALATION_STEPS_MAX];

	(void)state;
	assert_int_equal(escalation_parse(SPAN_LITERAL("0s:mail a,b,10m:call c:d"), steps), 2);
	assert_span(steps[0].command, "mail a,b");
	assert_span(steps[1].command, "call c:d");
	assert_int_equal(steps[1].after_ms, 600000);
	assert_int_equal(escalation_parse(SPAN_LITERAL(""), steps), 0);
	assert_int_equal(escalation_parse(SPAN_LITERAL("mail a"), steps), 0);
	assert_int_equal(escalation_parse(SPAN_LITERAL("1s:"), steps), 0);
	assert_int_equal(escalation_parse(SPAN_LITERAL("2s:a,1s:b"), steps), 0);
	assert_int_equal(
		escalation_parse(SPAN_LITERAL("1s:a,1s:a,1s:a,1s:a,1s:a,1s:a,1s:a,1s:a"), steps),
		ESCALATION_STEPS_MAX);
	assert_int_equal(
		escalation_parse(SPAN_LITERAL("1s:a,1s:a,1s:a,1s:a,1s:a,1s:a,1s:a,1s:a,1s:a"),
				 steps),
		0);
}
