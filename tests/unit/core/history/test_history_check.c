/*
 * Tests for the linearizability checker: examples from the literature, simulated histories, and
 * comparison with a brute-force checker.
 */
#include "core/history/check.h"

#include "unit/histories.h"
#include "unit/small_histories.h"
#include "unit/text_history.h"
#include "unit/unit.h"

enum {
	CASES = 100000
};

static const struct history_limits no_limits = { .memory_max = (size_t)1 << 30 };

/* Check every key of a TSV history and return the worst verdict. */
static enum history_verdict judge(enum history_model model, const char *text)
{
	struct history *h = text_history(model, text);
	enum history_verdict worst = HISTORY_ORDERED;

	for (size_t i = 0; i < history_part_count(h); i++) {
		struct history_slice slice = { .part = history_part(h, i),
					       .initial = history_initial(h),
					       .end = HISTORY_NEVER };
		struct history_answer answer = history_check(&slice, &no_limits);

		worst = answer.verdict > worst ? answer.verdict : worst;
		history_answer_release(&answer);
	}
	history_free(h);
	return worst;
}

#define assert_ordered(model, text) assert_int_equal(judge(model, text), HISTORY_ORDERED)
#define assert_broken(model, text) assert_int_equal(judge(model, text), HISTORY_BROKEN)

/*
 * Verify that the linearization contains each completed operation once, and that it respects both
 * real-time order and the model.
 */
static void check_order(const struct history_slice *slice, const struct history_answer *answer)
{
	const struct history_op *ops = slice->part.ops;
	struct history_state state = slice->initial;
	bool *is_there = calloc(slice->part.count + 1, sizeof(is_there[0]));
	uint32_t latest = 0;

	for (size_t i = 0; i < answer->order_count; i++) {
		const struct history_op *op = &ops[answer->order[i]];

		assert_true(answer->order[i] < slice->part.count);
		assert_false(is_there[answer->order[i]]);
		is_there[answer->order[i]] = true;
		assert_true(op->returned >= latest);
		latest = op->invoked > latest ? op->invoked : latest;
		assert_true(history_step(op, &state, &state));
	}
	for (size_t i = 0; i < slice->part.count; i++)
		if (ops[i].returned < slice->end && ops[i].invoked >= slice->start)
			assert_true(is_there[i]);
	free(is_there);
}

/* --- Examples from Herlihy and Wing (1990), section 2, adapted to registers */

static void test_check__a_read_sees_a_completed_write(void **state)
{
	(void)state;
	assert_ordered(HISTORY_REGISTER, "0 invoke write x 1\n0 ok write x 1\n"
					 "1 invoke read x\n1 ok read x 1\n");
	assert_broken(HISTORY_REGISTER, "0 invoke write x 1\n0 ok write x 1\n"
					"1 invoke read x\n1 ok read x nil\n");
}

static void test_check__a_read_concurrent_with_a_write_may_see_either_value(void **state)
{
	(void)state;
	assert_ordered(HISTORY_REGISTER, "0 invoke write x 1\n1 invoke read x\n1 ok read x nil\n"
					 "2 invoke read x\n2 ok read x 1\n0 ok write x 1\n");
}

static void test_check__a_later_read_cannot_return_an_older_value(void **state)
{
	(void)state;
	assert_broken(HISTORY_REGISTER, "0 invoke write x 1\n1 invoke read x\n1 ok read x 1\n"
					"2 invoke read x\n2 ok read x nil\n0 ok write x 1\n");
}

static void test_check__all_readers_see_concurrent_writes_in_the_same_order(void **state)
{
	(void)state;
	assert_ordered(HISTORY_REGISTER,
		       "0 invoke write x 1\n1 invoke write x 2\n0 ok write x 1\n1 ok write x 2\n"
		       "2 invoke read x\n2 ok read x 1\n3 invoke read x\n3 ok read x 1\n");
	assert_broken(HISTORY_REGISTER,
		      "0 invoke write x 1\n1 invoke write x 2\n0 ok write x 1\n1 ok write x 2\n"
		      "2 invoke read x\n2 ok read x 1\n3 invoke read x\n3 ok read x 2\n");
}

static void test_check__keys_are_checked_independently(void **state)
{
	(void)state;
	assert_ordered(HISTORY_REGISTER, "0 invoke write x 1\n0 ok write x 1\n"
					 "1 invoke read y\n1 ok read y nil\n");
}

static void test_check__only_one_of_two_swaps_from_the_same_value_succeeds(void **state)
{
	(void)state;
	assert_broken(HISTORY_CAS, "0 invoke cas x [nil 1]\n1 invoke cas x [nil 2]\n"
				   "0 ok cas x [nil 1]\n1 ok cas x [nil 2]\n");
	assert_ordered(HISTORY_CAS, "0 invoke cas x [nil 1]\n1 invoke cas x [1 2]\n"
				    "0 ok cas x [nil 1]\n1 ok cas x [1 2]\n");
}

static void test_check__a_deleted_key_reads_nil(void **state)
{
	(void)state;
	assert_ordered(HISTORY_KV, "0 invoke put x 1\n0 ok put x 1\n0 invoke del x\n0 ok del x\n"
				   "0 invoke get x\n0 ok get x nil\n");
	assert_broken(HISTORY_KV, "0 invoke put x 1\n0 ok put x 1\n0 invoke del x\n0 ok del x\n"
				  "0 invoke get x\n0 ok get x 1\n");
}

static void test_check__a_counter_loses_no_addition(void **state)
{
	(void)state;
	assert_ordered(HISTORY_COUNTER, "0 invoke inc c\n1 invoke add c 2\n0 ok inc c\n"
					"2 invoke read c\n2 ok read c 1\n1 ok add c 2\n"
					"2 invoke sub c 1\n2 ok sub c\n2 invoke get c\n"
					"2 ok get c 2\n");
	assert_broken(HISTORY_COUNTER, "0 invoke inc c\n1 invoke inc c\n0 ok inc c\n1 ok inc c\n"
				       "2 invoke read c\n2 ok read c 1\n");
}

static void test_check__a_lock_has_one_holder(void **state)
{
	(void)state;
	assert_ordered(HISTORY_LOCK, "0 invoke acquire l\n1 invoke acquire l\n0 ok acquire l 3\n"
				     "0 invoke release l\n0 ok release l\n1 ok acquire l 4\n");
	assert_broken(HISTORY_LOCK, "0 invoke acquire l\n0 ok acquire l\n"
				    "1 invoke acquire l\n1 ok acquire l\n");
	assert_broken(HISTORY_LOCK, "0 invoke acquire l\n0 ok acquire l\n"
				    "1 invoke release l\n1 ok release l\n");
}

static void test_check__fencing_tokens_must_increase(void **state)
{
	(void)state;
	assert_broken(HISTORY_LOCK, "0 invoke lock l\n0 ok lock l 3\n0 invoke unlock l\n"
				    "0 ok unlock l\n1 invoke lock l\n1 ok lock l 3\n");
}

/* --- Unknown outcomes */

static void test_check__a_failed_operation_did_not_happen(void **state)
{
	(void)state;
	assert_broken(HISTORY_REGISTER, "0 invoke write x 1\n0 fail write x\n"
					"1 invoke read x\n1 ok read x 1\n");
}

static void test_check__an_unknown_write_may_happen_late_or_never(void **state)
{
	static const char start[] = "0 invoke write x 1\n0 info write x\n"
				    "1 invoke write x 2\n1 ok write x 2\n";
	char text[512];

	(void)state;
	(void)snprintf(text, sizeof(text), "%s1 invoke read x\n1 ok read x 2\n", start);
	assert_ordered(HISTORY_REGISTER, text);
	(void)snprintf(text, sizeof(text),
		       "%s1 invoke read x\n1 ok read x 2\n1 invoke read x\n1 ok read x 1\n", start);
	assert_ordered(HISTORY_REGISTER, text);
	(void)snprintf(text, sizeof(text),
		       "%s1 invoke read x\n1 ok read x 1\n1 invoke read x\n1 ok read x 2\n", start);
	assert_broken(HISTORY_REGISTER, text);
}

static void test_check__an_unknown_write_cannot_precede_its_call(void **state)
{
	(void)state;
	assert_broken(HISTORY_REGISTER, "1 invoke read x\n1 ok read x 1\n"
					"0 invoke write x 1\n0 info write x\n");
}

static void test_check__an_unknown_write_happens_at_most_once(void **state)
{
	(void)state;
	assert_broken(HISTORY_REGISTER,
		      "0 invoke write x 1\n0 info write x\n1 invoke read x\n1 ok read x 1\n"
		      "1 invoke write x 2\n1 ok write x 2\n1 invoke read x\n1 ok read x 1\n");
}

static void test_check__a_call_without_return_is_unknown(void **state)
{
	(void)state;
	assert_ordered(HISTORY_REGISTER, "0 invoke write x 1\n1 invoke read x\n1 ok read x 1\n");
	assert_ordered(HISTORY_REGISTER, "0 invoke write x 1\n1 invoke read x\n1 ok read x nil\n");
}

static void test_check__an_unknown_read_imposes_no_constraint(void **state)
{
	(void)state;
	assert_ordered(HISTORY_REGISTER, "0 invoke read x\n0 info read x\n1 invoke read x\n");
}

/* --- Simulated objects */

static void check_made(const struct making *how, enum history_model model)
{
	struct made m = made_history(how);
	struct history *h = made_into_history(&m, model);

	for (size_t i = 0; i < history_part_count(h); i++) {
		struct history_slice slice = { .part = history_part(h, i),
					       .initial = history_initial(h),
					       .end = HISTORY_NEVER };
		struct history_answer answer = history_check(&slice, &no_limits);

		assert_int_equal(answer.verdict, HISTORY_ORDERED);
		check_order(&slice, &answer);
		history_answer_release(&answer);
	}
	history_free(h);
	free(m.events);
}

static void test_check__simulated_histories_are_linearizable(void **state)
{
	uint64_t random = unit_seed(7);

	(void)state;
	for (unsigned i = 0; i < unit_cases(300); i++) {
		struct making how = {
			.seed = unit_random(&random),
			.model = (enum made_model)(i % 3),
			.clients = 1 + (unsigned)unit_below(&random, 10),
			.keys = 1 + (unsigned)unit_below(&random, 3),
			.ops = 1 + unit_below(&random, 400),
			.values = (unsigned)unit_below(&random, 2) * 4,
			.cas_percent = (unsigned)unit_below(&random, 2) * 40,
			.read_percent = 20 + (unsigned)unit_below(&random, 60),
			.info_percent = (unsigned)unit_below(&random, 3) * 4,
		};

		check_made(&how, how.model == MADE_REGISTER  ? HISTORY_CAS
				 : how.model == MADE_COUNTER ? HISTORY_COUNTER
							     : HISTORY_LOCK);
	}
}

/* --- Comparison with the brute-force checker */

static void test_check__agrees_with_the_brute_force_checker(void **state)
{
	uint64_t random = unit_seed(1);
	size_t ordered = 0, cases = unit_cases(CASES);

	(void)state;
	for (size_t i = 0; i < cases; i++) {
		enum history_model model = (enum history_model)(i % 5);
		struct small_history h;
		struct history_slice slice = { .end = HISTORY_NEVER };
		struct history_answer answer;

		small_make(&h, model, &random);
		slice.part = (struct history_part){ .ops = h.ops, .count = h.count };
		answer = history_check(&slice, &no_limits);
		if (small_is_ordered(model, &slice) != (answer.verdict == HISTORY_ORDERED))
			fail_msg("case %zu of model %s", i, history_model_names[model]);
		if (answer.verdict == HISTORY_ORDERED)
			check_order(&slice, &answer);
		ordered += answer.verdict == HISTORY_ORDERED;
		history_answer_release(&answer);
	}
	print_message("%zu of %zu are linearizable\n", ordered, cases);
	assert_in_range(ordered, cases / 10, cases - cases / 10);
}

/* Nearly valid histories drive the search deeper than random ones, as long prefixes are valid. */
static void test_check__agrees_on_simulated_objects_with_one_wrong_read(void **state)
{
	uint64_t random = unit_seed(8);
	size_t ordered = 0, cases = unit_cases(CASES);

	(void)state;
	for (size_t i = 0; i < cases; i++) {
		struct making how = {
			.seed = unit_random(&random),
			.clients = 2 + (unsigned)unit_below(&random, 4),
			.keys = 1,
			.ops = 4 + unit_below(&random, SMALL_OPS_MAX - 3),
			.values = 2 + (unsigned)unit_below(&random, 3),
			.cas_percent = 50,
			.read_percent = 40,
			.info_percent = 10 * (unsigned)unit_below(&random, 7),
		};
		struct made m = made_history(&how);
		size_t at = unit_below(&random, m.count);
		struct history_slice slice = { .end = HISTORY_NEVER };
		struct history_answer answer;
		struct history *h;

		if (m.events[at].op == MADE_READ && m.events[at].type == MADE_OK)
			m.events[at].value = (int64_t)unit_below(&random, how.values);
		h = made_into_history(&m, HISTORY_CAS);
		slice.part = history_part(h, 0);
		answer = history_check(&slice, &no_limits);
		if (small_is_ordered(HISTORY_CAS, &slice) != (answer.verdict == HISTORY_ORDERED))
			fail_msg("case %zu", i);
		ordered += answer.verdict == HISTORY_ORDERED;
		history_answer_release(&answer);
		history_free(h);
		free(m.events);
	}
	print_message("%zu of %zu are linearizable\n", ordered, cases);
	assert_in_range(ordered, cases / 2, cases - cases / 100);
}

static void test_check__agrees_on_slices_from_any_state(void **state)
{
	uint64_t random = unit_seed(2);
	size_t ordered = 0, cases = unit_cases(CASES);

	(void)state;
	for (size_t i = 0; i < cases; i++) {
		enum history_model model = (enum history_model)(i % 5);
		struct small_history h;
		struct history_slice slice = { .initial = { .is_unknown = true } };
		struct history_answer answer;

		small_make(&h, model, &random);
		slice.part = (struct history_part){ .ops = h.ops, .count = h.count };
		slice.start = (uint32_t)unit_below(&random, h.events);
		slice.end = h.events - (uint32_t)unit_below(&random, 3) * (i % 2 == 0);
		slice.end = slice.end < slice.start ? slice.start : slice.end;
		answer = history_check(&slice, &no_limits);
		if (small_is_ordered(model, &slice) != (answer.verdict == HISTORY_ORDERED))
			fail_msg("case %zu of model %s", i, history_model_names[model]);
		ordered += answer.verdict == HISTORY_ORDERED;
		history_answer_release(&answer);
	}
	print_message("%zu of %zu can be ordered\n", ordered, cases);
}

/* --- Long histories */

static struct history_answer answer_for(const struct made *m)
{
	struct history *h = made_into_history(m, HISTORY_REGISTER);
	struct history_slice slice = { .part = history_part(h, 0), .end = HISTORY_NEVER };
	struct history_answer answer = history_check(&slice, &no_limits);

	history_answer_release(&answer);
	history_free(h);
	return answer;
}

static void test_check__a_late_violation_costs_little_more_than_a_valid_order(void **state)
{
	const struct making how = {
		.seed = 4, .clients = 10, .keys = 1, .ops = 30000, .values = 50, .read_percent = 50
	};
	struct made m = made_history(&how);
	const struct history_answer valid = answer_for(&m);
	struct history_answer broken;

	(void)state;
	assert_true(made_spoil(&m, 30));
	broken = answer_for(&m);
	assert_int_equal(valid.verdict, HISTORY_ORDERED);
	assert_int_equal(broken.verdict, HISTORY_BROKEN);
	assert_in_range(broken.visited, 1, valid.visited * 3 / 2);
	free(m.events);
}

/* Only the last of many additions with unknown outcomes has taken effect, or none explains it. */
static void test_check__a_stalled_search_goes_on_if_an_excerpt_proves_nothing(void **state)
{
	char text[32768];
	size_t size = 0;

	(void)state;
	for (unsigned i = 0; i < 600; i++)
		size += (size_t)snprintf(text + size, sizeof(text) - size,
					 "99 invoke add c 0\n99 ok add c 0\n");
	for (unsigned i = 0; i < 16; i++)
		size += (size_t)snprintf(text + size, sizeof(text) - size,
					 "%u invoke add c %u\n%u info add c\n", i, 2u << i, i);
	(void)snprintf(text + size, sizeof(text) - size, "99 invoke read c\n99 ok read c 65536\n");
	assert_int_equal(judge(HISTORY_COUNTER, text), HISTORY_ORDERED);
	(void)snprintf(text + size, sizeof(text) - size, "99 invoke read c\n99 ok read c 1\n");
	assert_int_equal(judge(HISTORY_COUNTER, text), HISTORY_BROKEN);
}

/* --- Limits */

static bool count_down(void *context)
{
	unsigned *left = context;

	return --*left == 0;
}

/*
 * Build a history that needs a long search: additions of distinct even powers of two with unknown
 * outcomes, then a read of a sum that they cannot produce.
 */
static struct history *hard_history(void)
{
	char text[4096];
	size_t size = 0;

	for (unsigned i = 0; i < 24; i++)
		size += (size_t)snprintf(text + size, sizeof(text) - size,
					 "%u invoke add c %u\n%u info add c\n", i, 2u << i, i);
	(void)snprintf(text + size, sizeof(text) - size, "99 invoke read c\n99 ok read c 1\n");
	return text_history(HISTORY_COUNTER, text);
}

static void test_check__a_timeout_leaves_the_result_undecided(void **state)
{
	struct history *h = hard_history();
	unsigned left = 3;
	struct history_limits limits = { .is_over = count_down,
					 .context = &left,
					 .memory_max = (size_t)1 << 30 };
	struct history_slice slice = { .part = history_part(h, 0), .end = HISTORY_NEVER };
	struct history_answer answer = history_check(&slice, &limits);

	(void)state;
	assert_int_equal(answer.verdict, HISTORY_NO_TIME);
	assert_int_equal(left, 0);
	history_answer_release(&answer);
	history_free(h);
}

static void test_check__the_memory_limit_leaves_the_result_undecided(void **state)
{
	struct history *h = hard_history();
	struct history_limits limits = { .memory_max = 1 << 20 };
	struct history_slice slice = { .part = history_part(h, 0), .end = HISTORY_NEVER };
	struct history_answer answer = history_check(&slice, &limits);

	(void)state;
	assert_int_equal(answer.verdict, HISTORY_NO_MEMORY);
	assert_true(answer.visited > 1000);
	history_answer_release(&answer);
	history_free(h);
}
