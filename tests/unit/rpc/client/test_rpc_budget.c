/*
 * What processes tell each other of the servers that they call.
 */
#include "unit/unit.h"

#undef setjmp /* banned by what follows */
#include "rpc/client/budget.c"

static void test_rpc_budget__failures_use_it_up_and_successes_give_it_back(void **state)
{
	struct unit_dir dir = unit_dir_make();
	struct span server = SPAN_LITERAL("a:1");
	struct budget *b, *other;

	(void)state;
	assert_int_equal(setenv("XDG_RUNTIME_DIR", dir.path, 1), 0);
	b = budget_open();
	other = budget_open();
	for (int i = 0; i < 5; i++) {
		assert_true(budget_allows(other, server));
		assert_false(budget_is_broken(other, server));
		budget_note(b, server, true);
	}
	assert_false(budget_allows(other, server));
	assert_true(budget_is_broken(other, server));
	assert_true(budget_allows(other, SPAN_LITERAL("b:1")));
	for (int i = 0; i < 10; i++)
		budget_note(other, server, false);
	assert_true(budget_allows(b, server));
	assert_false(budget_is_broken(b, server));
	budget_close(b);
	budget_close(other);
	unit_dir_remove(&dir);
}

static void test_rpc_budget__knows_what_is_slow(void **state)
{
	struct span server = SPAN_LITERAL("a:1"), method = SPAN_LITERAL("m");
	uint64_t seed = unit_seed(1), slow_ms, late = 0;
	struct budget *b;

	(void)state;
	assert_int_equal(setenv("XDG_RUNTIME_DIR", "/no/such/folder", 1), 0);
	b = budget_open();
	assert_int_equal(budget_slow_ms(b, server, method), 0);
	for (int i = 0; i < 1000; i++)
		budget_note_time(b, server, method, 100 + unit_below(&seed, 100));
	slow_ms = budget_slow_ms(b, server, method);
	for (int i = 0; i < 1000; i++)
		late += 100 + unit_below(&seed, 100) > slow_ms;
	assert_true(late < 250);
	assert_true(slow_ms > 150 && slow_ms < 250);
	assert_int_equal(budget_slow_ms(b, server, SPAN_LITERAL("n")), 0);
	budget_close(b);
}
