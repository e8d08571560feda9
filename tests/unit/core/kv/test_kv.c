/*
 * Tests for the store's basic semantics: revisions, versions, ranges and compaction.
 */
#include "core/kv/kv.h"

#include "core/kv/request/limit.h"
#include "unit/unit.h"

#include "unit/kvs.h"

static void test_kv__an_empty_store_has_revision_1_and_the_first_write_2(void **state)
{
	struct kvs s = kvs_new();

	(void)state;
	assert_int_equal(kvs_revision(&s), 1);
	assert_int_equal(kvs_put(&s, "a", "1"), 2);
	assert_int_equal(s.reply.results[0].revision, 2);
	kvs_release(&s);
}

static void test_kv__versions_count_puts_since_the_key_was_created(void **state)
{
	struct kvs s = kvs_new();
	const struct kv_item *item;

	(void)state;
	(void)kvs_put(&s, "a", "1");
	(void)kvs_put(&s, "b", "1");
	(void)kvs_put(&s, "a", "2");
	assert_int_equal(kvs_range(&s, "a", "", 0), 1);
	item = &s.reply.items[0];
	assert_int_equal(item->create_revision, 2);
	assert_int_equal(item->mod_revision, 4);
	assert_int_equal(item->version, 2);
	assert_span(item->value, "2");
	kvs_release(&s);
}

static void test_kv__a_put_after_a_deletion_starts_at_version_1(void **state)
{
	struct kvs s = kvs_new();

	(void)state;
	(void)kvs_put(&s, "a", "1");
	(void)kvs_put(&s, "a", "2");
	assert_int_equal(kvs_delete(&s, "a", ""), 1);
	assert_int_equal(kvs_put(&s, "a", "3"), 5);
	assert_int_equal(kvs_range(&s, "a", "", 0), 1);
	assert_int_equal(s.reply.items[0].create_revision, 5);
	assert_int_equal(s.reply.items[0].version, 1);
	kvs_release(&s);
}

static void test_kv__an_entry_that_changes_nothing_keeps_the_revision(void **state)
{
	struct kvs s = kvs_new();
	struct kv_program p = { 0 };

	(void)state;
	(void)kvs_put(&s, "a", "1");
	assert_int_equal(kvs_delete(&s, "b", ""), 0);
	assert_int_equal(s.reply.revision, 2);
	kv_program_add_op(&p, kvs_txn_op(0, 2, 0));
	kv_program_add_op(&p, kvs_range_op("a", ""));
	kv_program_add_op(&p, kvs_delete_op("b", "c"));
	assert_int_equal(kvs_run(&s, &p), KV_OK);
	assert_int_equal(s.reply.revision, 2);
	assert_int_equal(kvs_apply(&s, (struct kv_entry){ .type = KV_ENTRY_NOOP }), KV_OK);
	assert_int_equal(kvs_revision(&s), 2);
	kvs_release(&s);
}

static void test_kv__a_delete_range_deletes_its_range_in_one_revision(void **state)
{
	struct kvs s = kvs_new();
	struct kv_op op = kvs_delete_op("b", "d");

	(void)state;
	for (const char *const *k = (const char *const[]){ "a", "b", "c", "d", NULL }; *k; k++)
		(void)kvs_put(&s, *k, "v");
	op.del.wants_prev = true;
	assert_int_equal(kvs_op(&s, op), KV_OK);
	assert_int_equal(s.reply.results[0].count, 2);
	assert_int_equal(s.reply.revision, 6);
	assert_string_equal(kvs_shown(&s.reply), "b=v c=v");
	assert_string_equal(kvs_all(&s, 0), "a=v d=v");
	assert_string_equal(kvs_all(&s, 5), "a=v b=v c=v d=v");
	kvs_release(&s);
}

static void test_kv__ranges_follow_the_conventions_of_the_api(void **state)
{
	static const struct {
		struct span key, end;
		const char *wanted;
	} ranges[] = {
		{ { "a", 1 }, { "", 0 }, "a=a" },
		{ { "x", 1 }, { "", 0 }, "" },
		{ { "a", 1 }, { "b", 1 }, "a=a a/1=a/1 a/2=a/2" },
		{ { "a/", 2 }, { "a0", 2 }, "a/1=a/1 a/2=a/2" },
		{ { "a/2", 3 }, { "\0", 1 }, "a/2=a/2 b=b c=c" },
		{ { "\0", 1 }, { "\0", 1 }, "a=a a/1=a/1 a/2=a/2 b=b c=c" },
		{ { "b", 1 }, { "a", 1 }, "" },
		{ { "b", 1 }, { "b", 1 }, "" },
		{ { "b", 1 }, { "b\0", 2 }, "b=b" },
	};
	struct kvs s = kvs_new();

	(void)state;
	for (const char *const *k = (const char *const[]){ "c", "a/2", "a", "b", "a/1", NULL }; *k;
	     k++)
		(void)kvs_put(&s, *k, *k);
	for (size_t i = 0; i < ARRAY_COUNT(ranges); i++) {
		struct kv_range range = { .keys = { ranges[i].key, ranges[i].end } };

		assert_int_equal(kv_range(s.kv, &range, &s.reply), KV_OK);
		assert_string_equal(kvs_shown(&s.reply), ranges[i].wanted);
		assert_int_equal(s.reply.results[0].count, s.reply.item_count);
	}
	kvs_release(&s);
}

static void test_kv__a_limit_truncates_the_items_but_not_the_count(void **state)
{
	struct kvs s = kvs_new();
	struct kv_range range = { .keys = { SPAN_LITERAL("\0"), SPAN_LITERAL("\0") } };

	(void)state;
	for (const char *const *k = (const char *const[]){ "a", "b", "c", NULL }; *k; k++)
		(void)kvs_put(&s, *k, "v");
	for (range.limit = 0; range.limit <= 4; range.limit++) {
		bool cuts = range.limit == 1 || range.limit == 2;

		assert_int_equal(kv_range(s.kv, &range, &s.reply), KV_OK);
		assert_int_equal(s.reply.item_count, cuts ? range.limit : 3);
		assert_int_equal(s.reply.results[0].has_more, cuts);
		assert_int_equal(s.reply.results[0].count, 3);
	}
	range.is_count_only = true;
	range.limit = 1;
	assert_int_equal(kv_range(s.kv, &range, &s.reply), KV_OK);
	assert_int_equal(s.reply.item_count, 0);
	assert_int_equal(s.reply.results[0].count, 3);
	kvs_release(&s);
}

static void test_kv__ranges_sort_by_the_requested_target_and_order(void **state)
{
	static const struct {
		enum kv_sort_order order;
		enum kv_sort_target target;
		uint64_t limit;
		const char *wanted;
	} sorts[] = {
		{ KV_SORT_ASCEND, KV_SORT_KEY, 0, "a=9 b=8 c=9" },
		{ KV_SORT_DESCEND, KV_SORT_KEY, 0, "c=9 b=8 a=9" },
		{ KV_SORT_DESCEND, KV_SORT_KEY, 1, "c=9" },
		{ KV_SORT_ASCEND, KV_SORT_VERSION, 0, "b=8 c=9 a=9" },
		{ KV_SORT_DESCEND, KV_SORT_VERSION, 2, "a=9 b=8" },
		{ KV_SORT_ASCEND, KV_SORT_CREATE, 0, "c=9 b=8 a=9" },
		{ KV_SORT_DESCEND, KV_SORT_MOD, 0, "a=9 b=8 c=9" },
		{ KV_SORT_ASCEND, KV_SORT_VALUE, 0, "b=8 a=9 c=9" },
		{ KV_SORT_DESCEND, KV_SORT_VALUE, 0, "a=9 c=9 b=8" },
		{ KV_SORT_NONE, KV_SORT_CREATE, 1, "c=9" },
	};
	struct kvs s = kvs_new();

	(void)state;
	(void)kvs_put(&s, "c", "9");
	(void)kvs_put(&s, "b", "8");
	(void)kvs_put(&s, "a", "1");
	(void)kvs_put(&s, "a", "9");
	for (size_t i = 0; i < ARRAY_COUNT(sorts); i++) {
		struct kv_range range = { .keys = { SPAN_LITERAL("\0"), SPAN_LITERAL("\0") },
					  .order = sorts[i].order,
					  .target = sorts[i].target,
					  .limit = sorts[i].limit };

		assert_int_equal(kv_range(s.kv, &range, &s.reply), KV_OK);
		assert_string_equal(kvs_shown(&s.reply), sorts[i].wanted);
		assert_int_equal(s.reply.results[0].has_more, sorts[i].limit > 0);
	}
	kvs_release(&s);
}

/* Use more keys than a sorted range query buffers at a time. */
static void test_kv__a_limit_returns_the_first_items_in_sort_order(void **state)
{
	enum {
		KEYS = 1000
	};
	struct kv_range range = { .keys = { SPAN_LITERAL("\0"), SPAN_LITERAL("\0") },
				  .target = KV_SORT_CREATE,
				  .limit = 3 };
	struct kvs s = kvs_new();
	char key[16];

	(void)state;
	for (unsigned i = 0; i < KEYS; i++) {
		(void)snprintf(key, sizeof(key), "%03u", i * 7 % KEYS); /* shuffled order */
		(void)kvs_put(&s, key, "v");
	}
	assert_int_equal(kv_range(s.kv, &range, &s.reply), KV_OK);
	assert_string_equal(kvs_shown(&s.reply), "000=v 007=v 014=v");
	range.order = KV_SORT_DESCEND;
	assert_int_equal(kv_range(s.kv, &range, &s.reply), KV_OK);
	assert_string_equal(kvs_shown(&s.reply), "993=v 986=v 979=v");
	assert_int_equal(s.reply.results[0].count, KEYS);
	assert_true(s.reply.results[0].has_more);
	kvs_release(&s);
}

static void test_kv__revision_bounds_filter_the_items_but_not_the_count(void **state)
{
	struct kvs s = kvs_new();
	struct kv_range range = { .keys = { SPAN_LITERAL("\0"), SPAN_LITERAL("\0") } };

	(void)state;
	(void)kvs_put(&s, "a", "1"); /* create revision 2, mod revision 5 */
	(void)kvs_put(&s, "b", "1"); /* 3, 3 */
	(void)kvs_put(&s, "c", "1"); /* 4, 4 */
	(void)kvs_put(&s, "a", "2");
	range.min_mod = 4;
	assert_int_equal(kv_range(s.kv, &range, &s.reply), KV_OK);
	assert_string_equal(kvs_shown(&s.reply), "a=2 c=1");
	assert_int_equal(s.reply.results[0].count, 3);
	range = (struct kv_range){ .keys = range.keys, .max_mod = 4, .limit = 1 };
	assert_int_equal(kv_range(s.kv, &range, &s.reply), KV_OK);
	assert_string_equal(kvs_shown(&s.reply), "b=1");
	assert_true(s.reply.results[0].has_more);
	range = (struct kv_range){ .keys = range.keys, .min_create = 3, .max_create = 3 };
	assert_int_equal(kv_range(s.kv, &range, &s.reply), KV_OK);
	assert_string_equal(kvs_shown(&s.reply), "b=1");
	assert_false(s.reply.results[0].has_more);
	kvs_release(&s);
}

static void test_kv__keys_only_leaves_the_values_out(void **state)
{
	struct kvs s = kvs_new();
	struct kv_range range = { .keys = { SPAN_LITERAL("a"), SPAN_LITERAL("") },
				  .is_keys_only = true };

	(void)state;
	(void)kvs_put(&s, "a", "1");
	assert_int_equal(kv_range(s.kv, &range, &s.reply), KV_OK);
	assert_string_equal(kvs_shown(&s.reply), "a=");
	assert_int_equal(s.reply.items[0].mod_revision, 2);
	kvs_release(&s);
}

static void test_kv__every_revision_that_is_not_compacted_can_be_read(void **state)
{
	struct kvs s = kvs_new();

	(void)state;
	(void)kvs_put(&s, "a", "1"); /* revision 2 */
	(void)kvs_put(&s, "b", "1");
	(void)kvs_put(&s, "a", "2");
	(void)kvs_delete(&s, "b", "");
	(void)kvs_put(&s, "b", "3"); /* revision 6 */
	assert_string_equal(kvs_all(&s, 1), "");
	assert_string_equal(kvs_all(&s, 2), "a=1");
	assert_string_equal(kvs_all(&s, 3), "a=1 b=1");
	assert_string_equal(kvs_all(&s, 4), "a=2 b=1");
	assert_string_equal(kvs_all(&s, 5), "a=2");
	assert_string_equal(kvs_all(&s, 6), "a=2 b=3");
	kvs_release(&s);
}

static void test_kv__future_and_compacted_revisions_give_the_errors_of_the_api(void **state)
{
	struct kvs s = kvs_new();
	struct kv_range range = { .keys = { SPAN_LITERAL("a"), SPAN_LITERAL("") }, .revision = 5 };

	(void)state;
	for (int i = 0; i < 3; i++)
		(void)kvs_put(&s, "a", "1");
	assert_int_equal(kv_range(s.kv, &range, &s.reply), KV_ERR_FUTURE_REVISION);
	assert_string_equal(kv_error_text(s.reply.error),
			    "etcdserver: mvcc: required revision is a future revision");
	assert_int_equal(kv_error_code(s.reply.error), 11);
	assert_int_equal(kvs_compact(&s, 3), KV_OK);
	range.revision = 2;
	assert_int_equal(kv_range(s.kv, &range, &s.reply), KV_ERR_COMPACTED);
	assert_string_equal(kv_error_text(s.reply.error),
			    "etcdserver: mvcc: required revision has been compacted");
	range.revision = 3;
	assert_int_equal(kv_range(s.kv, &range, &s.reply), KV_OK);
	range.revision = 0;
	assert_int_equal(kv_range(s.kv, &range, &s.reply), KV_OK);
	kvs_release(&s);
}

static void test_kv__compacting_a_compacted_or_future_revision_is_refused(void **state)
{
	struct kvs s = kvs_new();

	(void)state;
	(void)kvs_put(&s, "a", "1");
	(void)kvs_put(&s, "a", "2");
	assert_int_equal(kvs_compact(&s, 4), KV_ERR_FUTURE_REVISION);
	assert_int_equal(kvs_compact(&s, 2), KV_OK);
	assert_int_equal(kvs_compact(&s, 2), KV_ERR_COMPACTED);
	assert_int_equal(kvs_compact(&s, 1), KV_ERR_COMPACTED);
	assert_int_equal(kvs_compact(&s, 3), KV_OK);
	kvs_release(&s);
}

static void test_kv__a_compaction_keeps_what_can_be_read_and_frees_the_rest(void **state)
{
	struct kvs s = kvs_new();
	struct kv_status status;

	(void)state;
	(void)kvs_put(&s, "a", "1");
	(void)kvs_put(&s, "a", "2");
	(void)kvs_put(&s, "b", "1");
	(void)kvs_delete(&s, "b", "");
	(void)kvs_put(&s, "c", "1"); /* revision 6 */
	(void)kvs_put(&s, "a", "3");
	assert_int_equal(kvs_compact(&s, 6), KV_OK);
	assert_string_equal(kvs_all(&s, 6), "a=2 c=1");
	assert_string_equal(kvs_all(&s, 0), "a=3 c=1");
	kv_status(s.kv, &status);
	assert_int_equal(status.version_count, 3);
	assert_int_equal(status.key_count, 2);
	assert_int_equal(status.scrub_left, 0);
	kvs_release(&s);
}

static void test_kv__compaction_reclaims_the_space_of_deleted_keys(void **state)
{
	struct kvs s = kvs_new();
	struct kv_status status;

	(void)state;
	for (int i = 0; i < 100; i++) {
		char key[16];

		(void)snprintf(key, sizeof(key), "k%02d", i);
		(void)kvs_put(&s, key, "value");
	}
	kv_status(s.kv, &status);
	assert_int_equal(status.bytes, 100 * (64 + 3 + 5));
	(void)kvs_delete(&s, "k", "l");
	assert_int_equal(kvs_compact(&s, kvs_revision(&s)), KV_OK);
	kv_status(s.kv, &status);
	assert_int_equal(status.bytes, 100 * (64 + 3)); /* tombstones of the last revision */
	(void)kvs_put(&s, "z", "");
	assert_int_equal(kvs_compact(&s, kvs_revision(&s)), KV_OK);
	kv_status(s.kv, &status);
	assert_int_equal(status.bytes, 64 + 1);
	kvs_release(&s);
}

static void test_kv__a_long_compaction_is_spread_over_later_entries(void **state)
{
	enum {
		WRITES = 3 * LIMIT_KV_SCRUB_STEP
	};
	struct kvs s = kvs_new();
	struct kv_status status;
	uint64_t left = WRITES - LIMIT_KV_SCRUB_STEP;

	(void)state;
	for (int i = 0; i < WRITES; i++)
		(void)kvs_put(&s, "a", "1");
	assert_int_equal(kvs_compact(&s, kvs_revision(&s)), KV_OK);
	for (kv_status(s.kv, &status); left > 0; kv_status(s.kv, &status)) {
		assert_int_equal(status.scrub_left, left);
		assert_null(kv_check_invariants(s.kv));
		(void)kvs_apply(&s, (struct kv_entry){ .type = KV_ENTRY_NOOP });
		left -= LIMIT_KV_SCRUB_STEP;
	}
	assert_int_equal(status.version_count, 1);
	assert_int_equal(status.scrub_left, 0);
	kvs_release(&s);
}

static void test_kv__a_malformed_entry_gets_a_reply_and_changes_no_key(void **state)
{
	struct kvs s = kvs_new();
	struct kv_status status;

	(void)state;
	(void)kvs_put(&s, "a", "1");
	kv_apply(s.kv, ++s.index, SPAN_LITERAL("\1\1garbage"), &s.reply);
	assert_int_equal(s.reply.error, KV_ERR_MALFORMED);
	assert_int_equal(s.reply.revision, 2);
	kv_apply(s.kv, ++s.index, span_of(NULL, 0), &s.reply);
	assert_int_equal(s.reply.error, KV_ERR_MALFORMED);
	kv_status(s.kv, &status);
	assert_int_equal(status.applied_index, 3);
	assert_string_equal(kvs_all(&s, 0), "a=1");
	kvs_release(&s);
}

static void test_kv__a_put_can_return_or_keep_the_previous_value(void **state)
{
	struct kvs s = kvs_new();
	struct kv_op op = kvs_put_op("a", "2");

	(void)state;
	op.put.wants_prev = true;
	assert_int_equal(kvs_op(&s, op), KV_OK);
	assert_int_equal(s.reply.item_count, 0);
	assert_int_equal(kvs_op(&s, op), KV_OK);
	assert_string_equal(kvs_shown(&s.reply), "a=2");
	op = kvs_put_op("a", "");
	op.put.ignores_value = true;
	assert_int_equal(kvs_op(&s, op), KV_OK);
	assert_int_equal(kvs_range(&s, "a", "", 0), 1);
	assert_span(s.reply.items[0].value, "2");
	assert_int_equal(s.reply.items[0].version, 3);
	op.put.key = SPAN_LITERAL("b");
	assert_int_equal(kvs_op(&s, op), KV_ERR_KEY_NOT_FOUND);
	kvs_release(&s);
}

static void test_kv__the_latest_proposer_timestamp_is_kept(void **state)
{
	struct kvs s = kvs_new();
	struct kv_status status;

	(void)state;
	(void)kvs_apply(&s, (struct kv_entry){ .type = KV_ENTRY_NOOP, .time_ms = 500 });
	(void)kvs_apply(&s, (struct kv_entry){ .type = KV_ENTRY_NOOP, .time_ms = 400 });
	kv_status(s.kv, &status);
	assert_int_equal(status.time_ms, 500);
	kvs_release(&s);
}
