/*
 * Tests for the work limit of a request. All members reject the same requests, with no effect.
 */
#include "core/kv/kv.h"
#include "core/kv/request/limit.h"
#include "core/kv/snapshot/snapshot.h"

#include "unit/unit.h"

#include "unit/kvs.h"

enum {
	MANY = 20000,
	SIDE_BY_SIDE = 8, /* nested transactions per request */
	EACH = 119 /* operations or comparisons in each of them */
};

static void fill(struct kvs *s, int count)
{
	char key[16];

	for (int i = 0; i < count; i++) {
		(void)snprintf(key, sizeof(key), "k%06d", i);
		(void)kvs_put(s, key, "v");
	}
}

static void limit(struct kvs *s, uint64_t work_max)
{
	struct kv_entry entry = { .type = KV_ENTRY_LIMIT, .work_max = work_max };

	assert_int_equal(kvs_apply(s, entry), KV_OK);
}

/* Build a put followed by sibling transactions whose ranges or comparisons scan every key. */
static struct kv_program sweep(bool compares)
{
	const struct kv_compare is_there = { .keys = { SPAN_LITERAL("k"), SPAN_LITERAL("l") },
					     .target = KV_COMPARE_VERSION,
					     .result = KV_COMPARE_GREATER };
	struct kv_program p = { 0 };

	kv_program_add_op(&p, kvs_txn_op(0, SIDE_BY_SIDE + 1, 0));
	kv_program_add_op(&p, kvs_put_op("written", "1"));
	for (int i = 0; i < SIDE_BY_SIDE; i++) {
		kv_program_add_op(&p, compares ? kvs_txn_op(EACH, 0, 0) : kvs_txn_op(0, EACH, 0));
		for (int k = 0; k < EACH && compares; k++)
			kv_program_add_compare(&p, is_there);
		for (int k = 0; k < EACH && !compares; k++)
			kv_program_add_op(&p, kvs_range_op("k", "l"));
	}
	return p;
}

static void test_kv_work__an_expensive_request_is_refused_before_it_writes(void **state)
{
	struct kvs s = kvs_new();
	struct kv_program p;

	(void)state;
	fill(&s, MANY);
	for (int compares = 0; compares < 2; compares++) {
		p = sweep(compares);
		assert_int_equal(kvs_run(&s, &p), KV_ERR_WORK_LIMIT);
		assert_int_equal(kvs_revision(&s), 1 + MANY);
		assert_int_equal(s.reply.item_count, 0);
	}
	kvs_release(&s);
}

static void test_kv_work__a_discarded_reply_allocates_no_items(void **state)
{
	struct kvs read = kvs_new(), unread = kvs_new();
	struct kv_program p = sweep(false), q = sweep(false);

	(void)state;
	fill(&read, 100);
	fill(&unread, 100);
	unread.reply.is_discarded = true;
	assert_int_equal(kvs_run(&read, &p), KV_OK);
	assert_int_equal(kvs_run(&unread, &q), KV_OK);
	assert_int_equal(read.reply.item_count, 100 * SIDE_BY_SIDE * EACH);
	assert_int_equal(unread.reply.item_count, 0);
	assert_int_equal(unread.reply.item_cap, 0); /* no items were allocated */
	assert_true(kv_hash(read.kv) == kv_hash(unread.kv));
	kvs_release(&read);
	kvs_release(&unread);
}

/* Return the smallest budget that suffices for two operations, and apply them once. */
static uint64_t cost(struct kvs *s, struct kv_op first, struct kv_op second)
{
	enum kv_error error = KV_ERR_WORK_LIMIT;
	uint64_t budget = 0;

	while (error == KV_ERR_WORK_LIMIT) {
		struct kv_program p = { 0 };

		kv_program_add_op(&p, kvs_txn_op(0, 2, 0));
		kv_program_add_op(&p, first);
		kv_program_add_op(&p, second);
		limit(s, ++budget);
		error = kvs_run(s, &p);
		assert_null(kv_check_invariants(s->kv));
	}
	assert_int_equal(error, KV_OK);
	limit(s, 0);
	return budget;
}

static void test_kv_work__returned_bytes_are_charged(void **state)
{
	struct kvs s = kvs_new();
	struct kv_op all = kvs_range_op("a", "c"), some = kvs_range_op("a", "c"),
		     keys = kvs_range_op("a", "c"), count = kvs_range_op("a", "c"),
		     none = kvs_range_op("x", ""), put = kvs_put_op("c", "ccccc");
	uint64_t nothing;

	(void)state;
	(void)kvs_put(&s, "a", "aaaaaaaaaa");
	(void)kvs_put(&s, "b", "b");
	some.range.limit = 1;
	keys.range.is_keys_only = true;
	count.range.is_count_only = true;
	nothing = cost(&s, none, none);
	assert_int_equal(cost(&s, count, none) - nothing, 0);
	assert_int_equal(cost(&s, keys, none) - nothing, 2 * 64 + 2);
	assert_int_equal(cost(&s, all, none) - nothing, 2 * 64 + 13);
	assert_int_equal(cost(&s, some, none) - nothing, 64 + 11);
	assert_int_equal(cost(&s, all, all) - nothing, 2 * (2 * 64 + 13));
	assert_int_equal(cost(&s, put, kvs_range_op("c", "")) - nothing, 64 + 6);
	put = kvs_put_op("a", "");
	put.put.wants_prev = true;
	assert_int_equal(cost(&s, put, none) - nothing, 64 + 11);
	assert_int_equal(cost(&s, kvs_delete_op("a", "c"), none) - nothing, 2 * 4 * 64);
	kvs_release(&s);
}

static void test_kv_work__counting_is_charged_only_for_keys_created_or_deleted_since(void **state)
{
	struct kv_op page = kvs_range_op("k", "l"), count = page, none = kvs_range_op("x", "");
	struct kvs s = kvs_new();

	(void)state;
	fill(&s, 100);
	(void)kvs_delete(&s, "k000020", "k000030");
	page.range.revision = count.range.revision = kvs_revision(&s);
	page.range.limit = 2;
	count.range.is_count_only = true;
	(void)kvs_put(&s, "k000040", "overwritten");
	(void)kvs_put(&s, "j", "before the range");
	(void)kvs_put(&s, "l", "after the range");
	assert_int_equal(cost(&s, count, none), 1);
	(void)kvs_delete(&s, "k000050", "");
	(void)kvs_put(&s, "k000060/new", "v");
	for (int is_compacted = 0; is_compacted < 2; is_compacted++) {
		assert_int_equal(cost(&s, count, none), 1 + 2 * 256);
		page.range.order = KV_SORT_ASCEND;
		assert_int_equal(cost(&s, page, none), 1 + 2 * 256 + 2 * (64 + 8));
		page.range.order = KV_SORT_DESCEND;
		assert_int_equal(cost(&s, page, none), 1 + 2 * 256 + 2 * (64 + 8));
		(void)kvs_compact(&s, page.range.revision);
	}
	kvs_release(&s);
}

/* A member that does not read the reply must charge as much as the member that does. */
static void test_kv_work__sorting_copying_and_long_keys_are_charged_on_every_member(void **state)
{
	struct kv_op sort = kvs_range_op("a", "b"), skip = kvs_range_op("b", "c"),
		     copy = kvs_put_op("a", ""), none = kvs_range_op("x", "");
	char text[1601] = "";

	(void)state;
	memset(text, 'b', sizeof(text) - 1);
	sort.range.target = KV_SORT_VALUE;
	sort.range.limit = 1;
	sort.range.is_keys_only = true;
	skip.range.max_mod = 1;
	copy.put.ignores_value = true;
	for (int is_discarded = 0; is_discarded < 2; is_discarded++) {
		struct kvs s = kvs_new();

		(void)kvs_put(&s, "a", text);
		(void)kvs_put(&s, text, "");
		s.reply.is_discarded = is_discarded;
		assert_int_equal(cost(&s, sort, none), 1 + 3 * 64 + (1600 + 2 + 1) + 1);
		assert_int_equal(cost(&s, copy, none), 1 + 1600);
		assert_int_equal(cost(&s, skip, none), 1 + 64 + 1600 / 16);
		kvs_release(&s);
	}
}

/* Both stores apply the same number of entries, so their hashes are comparable. */
static void test_kv_work__a_refused_program_is_rolled_back_completely(void **state)
{
	struct kvs stores[2] = { kvs_new(), kvs_new() };
	struct kv_snapshot *snapshots[2];
	struct kv_program p = { 0 };

	(void)state;
	for (int i = 0; i < 2; i++) {
		struct kvs *s = &stores[i];

		assert_int_equal(kvs_lease(s, KV_ENTRY_LEASE_GRANT, 7, 60), KV_OK);
		assert_int_equal(kvs_lease(s, KV_ENTRY_LEASE_GRANT, 8, 60), KV_OK);
		(void)kvs_put(s, "hidden", "1");
		(void)kvs_delete(s, "hidden", "");
		fill(s, 2000);
		assert_int_equal(kvs_put_leased(s, "k000001", 7), KV_OK);
		assert_int_equal(kvs_put_leased(s, "moved", 7), KV_OK);
		snapshots[i] = kv_snapshot_open(s->kv);
		assert_int_equal(kvs_compact(s, kvs_revision(s)), KV_OK);
		limit(s, 1500 * 256);
	}
	kv_program_add_op(&p, kvs_txn_op(0, 4, 0));
	kv_program_add_op(&p, kvs_put_op("hidden", "2"));
	kv_program_add_op(&p, kvs_put_op("moved", "2"));
	kv_program_add_op(&p, kvs_put_op("new", "2"));
	p.ops[2].put.lease = p.ops[3].put.lease = 8;
	kv_program_add_op(&p, kvs_delete_op("k", "l"));
	assert_int_equal(kvs_run(&stores[0], &p), KV_ERR_WORK_LIMIT);
	assert_int_equal(stores[0].reply.result_count, 0);
	assert_int_equal(kvs_apply(&stores[1], (struct kv_entry){ .type = KV_ENTRY_NOOP }), KV_OK);
	for (int i = 0; i < 2; i++) {
		assert_null(kv_check_invariants(stores[i].kv));
		kv_snapshot_close(snapshots[i]);
		assert_int_equal(kvs_lease(&stores[i], KV_ENTRY_LEASE_REVOKE, 7, 0), KV_OK);
		fill(&stores[i], 2000);
		assert_int_equal(kvs_compact(&stores[i], kvs_revision(&stores[i])), KV_OK);
	}
	assert_true(kv_hash(stores[0].kv) == kv_hash(stores[1].kv));
	kvs_release(&stores[0]);
	kvs_release(&stores[1]);
}

/* While a snapshot is open, a member retains the versions that a compaction removed. */
static void test_kv_work__an_open_snapshot_does_not_change_the_cost(void **state)
{
	struct kvs s = kvs_new();
	struct kv_op all = kvs_range_op("a", "z");
	struct kv_snapshot *snapshot;
	uint64_t before, during;

	(void)state;
	(void)kvs_put(&s, "a", "1");
	(void)kvs_delete(&s, "a", "");
	(void)kvs_put(&s, "b", "1");
	(void)kvs_put(&s, "b", "2");
	before = cost(&s, all, all);
	snapshot = kv_snapshot_open(s.kv);
	assert_int_equal(kvs_compact(&s, kvs_revision(&s)), KV_OK);
	during = cost(&s, all, all);
	kv_snapshot_close(snapshot);
	assert_int_equal(cost(&s, all, all), during);
	assert_int_equal(before - during, 2 * 64); /* the compacted key */
	kvs_release(&s);
}

static void test_kv_work__the_limit_is_a_part_of_the_state(void **state)
{
	struct kv_restore *r = kv_restore_open(&(struct kv_restore_config){ 0 });
	struct buf saved = BUF_INIT(1 << 20);
	struct kvs s = kvs_new();
	struct kv_snapshot *snapshot;
	struct kv_status status;
	uint64_t without;
	struct kv *copy;
	struct err err;

	(void)state;
	(void)kvs_put(&s, "a", "1");
	limit(&s, 0);
	without = kv_hash(s.kv);
	s.index--;
	kv_free(s.kv);
	s.kv = kv_new();
	s.index = 0;
	(void)kvs_put(&s, "a", "1");
	limit(&s, 1000);
	assert_true(kv_hash(s.kv) != without);
	snapshot = kv_snapshot_open(s.kv);
	while (kv_snapshot_read(snapshot, &saved, 1 << 16))
		;
	kv_snapshot_close(snapshot);
	assert_int_equal(kv_restore_add(r, buf_span(&saved), &err), 0);
	assert_int_equal(kv_restore_end(r, &copy, &err), 0);
	kv_status(copy, &status);
	assert_int_equal(status.work_max, 1000);
	assert_true(kv_hash(copy) == kv_hash(s.kv));
	kv_restore_free(r);
	kv_free(copy);
	buf_release(&saved);
	kvs_release(&s);
}

static void test_kv_work__an_oversized_range_is_deleted_in_batches(void **state)
{
	const int count = LIMIT_KV_WORK_BYTES / 256 + 10;
	struct kv_keys keys = { SPAN_LITERAL("k"), SPAN_LITERAL("l") };
	struct kv_op op = { .type = KV_OP_DELETE, .del.keys = keys };
	struct kvs s = kvs_new();
	char next[16];

	(void)state;
	fill(&s, count);
	assert_int_equal(kvs_op(&s, op), KV_ERR_WORK_LIMIT);
	assert_true(kv_limit_delete_range(s.kv, &op.del.keys));
	(void)snprintf(next, sizeof(next), "%.*s", (int)op.del.keys.end.len, op.del.keys.end.data);
	assert_int_equal(kvs_op(&s, op), KV_OK);
	assert_int_equal(s.reply.results[0].count, LIMIT_KV_WORK_BYTES / 512 - 1);
	keys.key = span_str(next);
	assert_false(kv_limit_delete_range(s.kv, &keys));
	op.del.keys = keys;
	assert_int_equal(kvs_op(&s, op), KV_OK);
	assert_string_equal(kvs_all(&s, 0), "");
	kvs_release(&s);
}

static void test_kv_work__a_lease_holds_no_more_keys_than_one_request_may_delete(void **state)
{
	struct kvs s = kvs_new();

	(void)state;
	assert_int_equal(kvs_lease(&s, KV_ENTRY_LEASE_GRANT, 7, 60), KV_OK);
	limit(&s, 3 * 256);
	assert_int_equal(kvs_put_leased(&s, "a", 7), KV_OK);
	assert_int_equal(kvs_put_leased(&s, "b", 7), KV_OK);
	assert_int_equal(kvs_put_leased(&s, "c", 7), KV_OK);
	assert_int_equal(kvs_put_leased(&s, "d", 7), KV_ERR_LEASE_FULL);
	assert_int_equal(kvs_put_leased(&s, "c", 7), KV_OK); /* already attached */
	assert_int_equal(kvs_lease(&s, KV_ENTRY_LEASE_REVOKE, 7, 0), KV_OK);
	assert_string_equal(kvs_all(&s, 0), "");
	kvs_release(&s);
}
