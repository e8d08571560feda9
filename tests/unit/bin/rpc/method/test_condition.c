/*
 * Tests of the conditions on arguments.
 */
#include "bin/rpc/method/condition.h"

#include <errno.h>
#include <string.h>

#include "unit/unit.h"

static int check(const char *text, struct span value, struct err *err)
{
	struct arena arena = ARENA_INIT;
	struct condition c;
	int r = condition_parse(&c, text, &arena, err);

	if (r == 0)
		r = condition_check(&c, value, err);
	arena_release(&arena);
	return r;
}

static void test_condition__only_the_whole_value_matches(void **state)
{
	static const struct {
		const char *text, *value;
		int result;
	} rows[] = {
		{ "v matches v[0-9]+", "v17", 0 },
		{ "v matches v[0-9]+", "v17\n", -EACCES },
		{ "v matches ^v[0-9]+$", "v17\n", -EACCES },
		{ "v matches (?m)^v[0-9]+$", "x\nv17", -EACCES },
		{ "v matches a|b", "ax", -EACCES },
		{ "v matches a|b", "xb", -EACCES },
		{ "v matches a|ab", "ab", 0 },
		{ "v matches a(*ACCEPT)", "ab", -EACCES },
		{ "v matches a.*", "a\nb", 0 },
		{ "v matches a*", "", 0 },
		{ "v is a  b", "a  b", 0 },
		{ "v is a", "ab", -EACCES },
		{ "v in a 'b c' ''", "b c", 0 },
		{ "v in a 'b c' ''", "", 0 },
		{ "v in a b", "a b", -EACCES },
		{ "v in a b", "", -EACCES },
		{ "a.b? any", "-x", 0 },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
		assert_int_equal(check(rows[i].text, span_str(rows[i].value), NULL),
				 rows[i].result);
	assert_int_equal(check("v any", SPAN_LITERAL("a\0b"), NULL), -EACCES);
}

static void test_condition__malformed_text_is_refused(void **state)
{
	static const char *const rows[] = {
		"",      "v",       "v any x",   "v is",      "v in",        "v in 'a",
		"? any", "v?? any", "v...? any", "v.... any", "v matches (", "v matches (a)\\1",
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
		assert_int_equal(check(rows[i], SPAN_LITERAL("a"), NULL), -EINVAL);
}

static void test_condition__a_value_that_exceeds_the_limits_is_refused(void **state)
{
	char value[200];
	struct err err;

	(void)state;
	memset(value, 'a', sizeof(value));
	assert_int_equal(check("v matches (a|aa)+\\d", span_of(value, sizeof(value)), &err),
			 -EACCES);
	assert_non_null(strstr(err.text, "exceeded the limit"));
}
