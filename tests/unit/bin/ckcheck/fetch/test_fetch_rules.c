/*
 * Tests of the decisions of ckcheck fetch about names and sources.
 */
#include "bin/ckcheck/fetch/rules.h"

#include "unit/unit.h"

static void test_fetch_rules__names_are_normalized_and_classified(void **state)
{
	static const struct {
		const char *name;
		enum rules_name kind;
	} cases[] = {
		{ "a..b", RULES_NAME_PLAIN },
		{ "a/.ssh/key", RULES_NAME_HIDDEN },
		{ "a/.holdfast-1.tmp", RULES_NAME_RESERVED },
		{ ".HOLDFAST-Replaced./.a", RULES_NAME_RESERVED },
		{ "/a", RULES_NAME_OUTSIDE },
		{ "a/../b", RULES_NAME_OUTSIDE },
		{ "a/", RULES_NAME_OUTSIDE },
		{ "a/.", RULES_NAME_OUTSIDE },
		{ ".", RULES_NAME_OUTSIDE },
		{ "", RULES_NAME_OUTSIDE },
		{ ".//a/./b", RULES_NAME_PLAIN },
	};
	struct buf normal = BUF_INIT(100);

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++)
		assert_int_equal(rules_classify_name(span_str(cases[i].name), &normal),
				 cases[i].kind);
	assert_string_equal(normal.data, "a/b");
	assert_int_equal(rules_classify_name(SPAN_LITERAL("a\0b"), &normal), RULES_NAME_OUTSIDE);
	buf_release(&normal);
}

static void test_fetch_rules__a_failing_source_moves_to_the_end(void **state)
{
	struct rules_candidate c[3] = { { .has_failed = false } };

	(void)state;
	assert_int_equal(rules_next_source(c, 3, 30), 0);
	c[0].health.failed_ms = 20;
	assert_int_equal(rules_next_source(c, 3, 30), 1);
	c[1].health.failed_ms = 10;
	assert_int_equal(rules_next_source(c, 3, 30), 2);
	c[2].is_exhausted = true;
	assert_int_equal(rules_next_source(c, 3, 30), 1);
	c[1].health.ready_ms = 31;
	assert_int_equal(rules_next_source(c, 3, 30), 0);
	c[0].health.strikes = MIRROR_FAILURES_MAX;
	assert_int_equal(rules_next_source(c, 3, 30), 3);
	assert_int_equal(rules_due_ms(&c[1]), 31);
	assert_true(rules_due_ms(&c[0]) == UINT64_MAX);
}

static void test_fetch_rules__the_fingerprint_shows_a_write_that_kept_the_mtime(void **state)
{
	struct stat st = { .st_ino = 1 };
	const uint64_t before = rules_fingerprint(&st);

	(void)state;
	st.st_atim.tv_sec++;
	assert_true(rules_fingerprint(&st) == before);
	st.st_ctim.tv_nsec++;
	assert_true(rules_fingerprint(&st) != before);
}
