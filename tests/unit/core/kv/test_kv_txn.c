/*
 * Tests for transactions: comparisons, branch selection and atomicity.
 */
#include "core/kv/kv.h"

#include "unit/unit.h"

#include "unit/kvs.h"

/* Run a transaction with one comparison, and return whether it took the success branch. */
static bool compare(struct kvs *s, struct kv_compare c)
{
	struct kv_program p = { 0 };

	kv_program_add_op(&p, kvs_txn_op(1, 1, 1));
	kv_program_add_compare(&p, c);
	kv_program_add_op(&p, kvs_range_op("then", ""));
	kv_program_add_op(&p, kvs_range_op("else", ""));
	assert_int_equal(kvs_run(s, &p), KV_OK);
	assert_int_equal(s->reply.result_count, 2);
	assert_int_equal(s->reply.results[0].count, 1);
	return s->reply.results[0].succeeded;
}

static struct kv_compare number(const char *key, enum kv_compare_target target,
				enum kv_compare_result result, int64_t number)
{
	return (struct kv_compare){ .keys.key = span_str(key),
				    .keys.end = SPAN_LITERAL(""),
				    .target = target,
				    .result = result,
				    .number = number };
}

static void test_kv_txn__compares_hold_for_version_create_mod_and_lease(void **state)
{
	struct kvs s = kvs_new();

	(void)state;
	assert_int_equal(kvs_lease(&s, KV_ENTRY_LEASE_GRANT, 7, 60), KV_OK);
	(void)kvs_put(&s, "a", "1");
	assert_int_equal(kvs_put_leased(&s, "a", 7), KV_OK); /* version 2, create 2, mod 3 */
	assert_true(compare(&s, number("a", KV_COMPARE_VERSION, KV_COMPARE_EQUAL, 2)));
	assert_false(compare(&s, number("a", KV_COMPARE_VERSION, KV_COMPARE_NOT_EQUAL, 2)));
	assert_true(compare(&s, number("a", KV_COMPARE_CREATE, KV_COMPARE_LESS, 3)));
	assert_false(compare(&s, number("a", KV_COMPARE_CREATE, KV_COMPARE_LESS, 2)));
	assert_true(compare(&s, number("a", KV_COMPARE_MOD, KV_COMPARE_GREATER, 2)));
	assert_false(compare(&s, number("a", KV_COMPARE_MOD, KV_COMPARE_GREATER, 3)));
	assert_true(compare(&s, number("a", KV_COMPARE_LEASE, KV_COMPARE_EQUAL, 7)));
	assert_true(compare(&s, number("a", KV_COMPARE_VERSION, KV_COMPARE_GREATER, -1)));
	kvs_release(&s);
}

static void test_kv_txn__a_missing_key_compares_as_zero(void **state)
{
	struct kvs s = kvs_new();

	(void)state;
	for (enum kv_compare_target t = KV_COMPARE_VERSION; t <= KV_COMPARE_MOD; t++) {
		assert_true(compare(&s, number("a", t, KV_COMPARE_EQUAL, 0)));
		assert_true(compare(&s, number("a", t, KV_COMPARE_LESS, 1)));
		assert_false(compare(&s, number("a", t, KV_COMPARE_GREATER, 0)));
	}
	assert_true(compare(&s, number("a", KV_COMPARE_LEASE, KV_COMPARE_EQUAL, 0)));
	kvs_release(&s);
}

static void test_kv_txn__value_comparisons_fail_for_a_missing_key(void **state)
{
	struct kvs s = kvs_new();
	struct kv_compare c = { .keys = { SPAN_LITERAL("a"), SPAN_LITERAL("") },
				.target = KV_COMPARE_VALUE,
				.value = SPAN_LITERAL("") };

	(void)state;
	for (c.result = KV_COMPARE_EQUAL; c.result <= KV_COMPARE_NOT_EQUAL; c.result++)
		assert_false(compare(&s, c));
	kvs_release(&s);
}

static void test_kv_txn__a_range_comparison_must_hold_for_every_key(void **state)
{
	struct kvs s = kvs_new();
	struct kv_compare c = { .keys = { SPAN_LITERAL("a"), SPAN_LITERAL("c") },
				.target = KV_COMPARE_VALUE,
				.value = SPAN_LITERAL("1") };

	(void)state;
	(void)kvs_put(&s, "a", "1");
	(void)kvs_put(&s, "b", "1");
	(void)kvs_put(&s, "c", "2");
	assert_true(compare(&s, c));
	(void)kvs_put(&s, "b", "2");
	assert_false(compare(&s, c));
	kvs_release(&s);
}

static void test_kv_txn__all_writes_are_one_revision_and_reads_see_them(void **state)
{
	struct kvs s = kvs_new();
	struct kv_program p = { 0 };

	(void)state;
	(void)kvs_put(&s, "a", "0");
	kv_program_add_op(&p, kvs_txn_op(0, 5, 0));
	kv_program_add_op(&p, kvs_range_op("\0", "z"));
	kv_program_add_op(&p, kvs_put_op("b", "1"));
	kv_program_add_op(&p, kvs_range_op("a", "z"));
	kv_program_add_op(&p, kvs_delete_op("a", ""));
	kv_program_add_op(&p, kvs_range_op("a", "z"));
	p.ops[1].range.keys.key = SPAN_LITERAL("a");
	assert_int_equal(kvs_run(&s, &p), KV_OK);
	assert_int_equal(s.reply.revision, 3);
	assert_int_equal(s.reply.result_count, 6);
	assert_int_equal(s.reply.results[1].revision, 2);
	assert_int_equal(s.reply.results[2].revision, 3);
	assert_int_equal(s.reply.results[3].revision, 3);
	assert_string_equal(kvs_shown(&s.reply), "a=0 a=0 b=1 b=1");
	assert_int_equal(kvs_range(&s, "b", "", 0), 1);
	assert_int_equal(s.reply.items[0].mod_revision, 3);
	kvs_release(&s);
}

/* This is how Patroni takes the leader key: the second attempt is nested in the failure branch. */
static void test_kv_txn__a_transaction_in_the_failure_list_runs(void **state)
{
	struct kvs s = kvs_new();
	struct kv_program p = { 0 };

	(void)state;
	(void)kvs_put(&s, "leader", "me");
	kv_program_add_op(&p, kvs_txn_op(1, 1, 1));
	kv_program_add_compare(&p, number("leader", KV_COMPARE_CREATE, KV_COMPARE_EQUAL, 0));
	kv_program_add_op(&p, kvs_put_op("leader", "new"));
	kv_program_add_op(&p, kvs_txn_op(1, 1, 0));
	kv_program_add_compare(&p, number("leader", KV_COMPARE_VERSION, KV_COMPARE_EQUAL, 1));
	kv_program_add_op(&p, kvs_put_op("leader", "still me"));
	assert_int_equal(kvs_run(&s, &p), KV_OK);
	assert_int_equal(s.reply.result_count, 3);
	assert_false(s.reply.results[0].succeeded);
	assert_int_equal(s.reply.results[1].type, KV_OP_TXN);
	assert_true(s.reply.results[1].succeeded);
	assert_int_equal(s.reply.results[2].type, KV_OP_PUT);
	assert_string_equal(kvs_all(&s, 0), "leader=still me");
	kvs_release(&s);
}

static void test_kv_txn__nested_compares_see_the_store_before_the_transaction(void **state)
{
	struct kvs s = kvs_new();
	struct kv_program p = { 0 };

	(void)state;
	kv_program_add_op(&p, kvs_txn_op(0, 2, 0));
	kv_program_add_op(&p, kvs_put_op("a", "1"));
	kv_program_add_op(&p, kvs_txn_op(1, 1, 1));
	kv_program_add_compare(&p, number("a", KV_COMPARE_VERSION, KV_COMPARE_EQUAL, 0));
	kv_program_add_op(&p, kvs_put_op("b", "before"));
	kv_program_add_op(&p, kvs_put_op("b", "after"));
	assert_int_equal(kvs_run(&s, &p), KV_OK);
	assert_string_equal(kvs_all(&s, 0), "a=1 b=before");
	kvs_release(&s);
}

static void test_kv_txn__one_failing_operation_aborts_the_transaction(void **state)
{
	struct kvs s = kvs_new();
	struct kv_program p = { 0 };
	struct kv_op op = kvs_put_op("b", "1");

	(void)state;
	op.put.lease = 9;
	kv_program_add_op(&p, kvs_txn_op(0, 2, 0));
	kv_program_add_op(&p, kvs_put_op("a", "1"));
	kv_program_add_op(&p, op);
	assert_int_equal(kvs_run(&s, &p), KV_ERR_LEASE_NOT_FOUND);
	assert_int_equal(s.reply.result_count, 0);
	op = kvs_range_op("b", "");
	op.range.revision = 5;
	kv_program_add_op(&p, kvs_txn_op(0, 2, 0));
	kv_program_add_op(&p, kvs_put_op("a", "1"));
	kv_program_add_op(&p, op);
	assert_int_equal(kvs_run(&s, &p), KV_ERR_FUTURE_REVISION);
	assert_string_equal(kvs_all(&s, 0), "");
	assert_int_equal(kvs_revision(&s), 1);
	kvs_release(&s);
}

static void test_kv_txn__errors_in_the_branch_not_taken_are_ignored(void **state)
{
	struct kvs s = kvs_new();
	struct kv_program p = { 0 };
	struct kv_op op = kvs_put_op("b", "1");

	(void)state;
	op.put.lease = 9;
	kv_program_add_op(&p, kvs_txn_op(0, 1, 1));
	kv_program_add_op(&p, kvs_put_op("a", "1"));
	kv_program_add_op(&p, op);
	assert_int_equal(kvs_run(&s, &p), KV_OK);
	assert_string_equal(kvs_all(&s, 0), "a=1");
	kvs_release(&s);
}

static void test_kv_txn__an_empty_transaction_succeeds(void **state)
{
	struct kvs s = kvs_new();

	(void)state;
	assert_int_equal(kvs_op(&s, kvs_txn_op(0, 0, 0)), KV_OK);
	assert_true(s.reply.results[0].succeeded);
	assert_int_equal(s.reply.revision, 1);
	kvs_release(&s);
}
