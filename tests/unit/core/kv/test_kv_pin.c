/*
 * Tests for ranges that stay readable while their revision is compacted.
 */
#include "core/kv/pin.h"

#include "core/kv/state.h"
#include "unit/unit.h"

#include "core/kv/snapshot/snapshot.h"
#include "unit/kvs.h"

static const struct kv_range prefix = { .keys = { { "k", 1 }, { "l", 1 } } };

/* Apply the same random change to both stores. */
static void change_both(struct kvs *a, struct kvs *b, uint64_t *random)
{
	size_t kind = unit_below(random, 8);
	char key[8], value[8];

	(void)snprintf(key, sizeof(key), "%c%zu", "jkkkl"[unit_below(random, 5)],
		       unit_below(random, 50));
	(void)snprintf(value, sizeof(value), "%zu", unit_below(random, 1000));
	for (struct kvs *s = a; s != NULL; s = s == a ? b : NULL)
		if (kind < 3)
			(void)kvs_delete(s, key, "");
		else
			(void)kvs_put(s, key, value);
}

/* Append every field of a reply's items to text. */
static void describe(struct buf *text, const struct kv_reply *reply)
{
	for (size_t i = 0; i < reply->item_count; i++) {
		const struct kv_item *item = &reply->items[i];

		buf_addf(text, "%.*s=%.*s/%d/%d/%d ", (int)item->key.len, item->key.data,
			 (int)item->value.len, item->value.data, (int)item->create_revision,
			 (int)item->mod_revision, (int)item->version);
	}
}

static void describe_totals(struct buf *text, const struct kv_result *result)
{
	buf_addf(text, "count %d more %d", (int)result->count, result->has_more);
}

/* Read a pinned range of s in pieces, while s and its unpinned twin change and are compacted. */
static void expect_range(struct kvs *s, struct kvs *twin, const struct kv_range *range,
			 uint64_t *random)
{
	struct buf wanted = BUF_INIT(1 << 20), got = BUF_INIT(1 << 20);
	struct kv_pin *pin = kv_pin_new(s->kv, range);

	assert_int_equal(kv_range(s->kv, range, &s->reply), KV_OK);
	describe(&wanted, &s->reply);
	describe_totals(&wanted, &s->reply.results[0]);
	for (int pass = 0; pass < 2; pass++) {
		struct kv_cursor cursor = kv_cursor_of(range);

		buf_reset(&got);
		while (!cursor.is_done) {
			for (size_t i = unit_below(random, 20); i > 0; i--)
				change_both(s, twin, random);
			if (unit_below(random, 3) == 0)
				assert_int_equal(kvs_compact(s, kvs_revision(s)),
						 kvs_compact(twin, kvs_revision(twin)));
			assert_int_equal(
				kv_pin_read(pin, &cursor, 1 + unit_below(random, 900), &s->reply),
				KV_OK);
			describe(&got, &s->reply);
		}
		describe_totals(&got, &s->reply.results[0]);
		assert_string_equal(got.data, wanted.data);
		assert_int_equal(kv_hash(s->kv), kv_hash(twin->kv));
		assert_null(kv_check_invariants(s->kv));
		kv_cursor_release(&cursor);
	}
	assert_null(kv_pin_free(pin));
	buf_release(&wanted);
	buf_release(&got);
}

static void test_kv_pin__compaction_changes_neither_the_range_nor_the_hash(void **state)
{
	uint64_t random = unit_seed(1);

	(void)state;
	for (int i = 0; i < 300; i++) {
		struct kvs s = kvs_new(), twin = kvs_new();
		struct kv_range range = prefix;
		struct kv_snapshot *snapshot;

		for (int j = 0; j < 200; j++)
			change_both(&s, &twin, &random);
		snapshot = unit_below(&random, 4) == 0 ? kv_snapshot_open(s.kv) : NULL;
		range.limit = unit_below(&random, 2) * unit_below(&random, 30);
		range.order = (enum kv_sort_order)unit_below(&random, KV_SORT_DESCEND + 1);
		range.is_count_only = i % 11 == 0;
		range.is_keys_only = i % 5 == 0;
		if (i % 2 == 0)
			range.target = (enum kv_sort_target)unit_below(&random, KV_SORT_VALUE + 1);
		if (i % 3 == 0)
			range.revision = kvs_revision(&s) - unit_below(&random, 50);
		if (i % 7 == 0)
			range.keys.end = SPAN_LITERAL("\0");
		expect_range(&s, &twin, &range, &random);
		kv_snapshot_close(snapshot);
		kvs_release(&s);
		kvs_release(&twin);
	}
}

/* Read all of the prefix through a pin. */
static enum kv_error read_all(const struct kv_pin *pin, struct kv_reply *reply)
{
	struct kv_cursor cursor = kv_cursor_of(&prefix);
	enum kv_error error = kv_pin_read(pin, &cursor, SIZE_MAX, reply);

	kv_cursor_release(&cursor);
	return error;
}

static void test_kv_pin__only_the_versions_of_the_range_are_held(void **state)
{
	struct kvs s = kvs_new();
	struct kv_pin *pin;

	(void)state;
	(void)kvs_put(&s, "k", "older");
	(void)kvs_put(&s, "k", "1");
	(void)kvs_put(&s, "other", "1");
	pin = kv_pin_new(s.kv, &prefix);
	for (int i = 0; i < 100; i++) {
		(void)kvs_put(&s, "other", "newer");
		assert_int_equal(kvs_compact(&s, kvs_put(&s, "k", "newer")), KV_OK);
	}
	assert_int_equal(s.kv->pinned_bytes, 64 + strlen("k1"));
	assert_int_equal(read_all(pin, &s.reply), KV_OK);
	assert_string_equal(kvs_shown(&s.reply), "k=1");
	assert_null(kv_pin_free(pin));
	kvs_release(&s);
}

static void test_kv_pin__the_largest_pins_are_revoked_at_the_limit(void **state)
{
	enum {
		VALUE_BYTES = 1 << 20,
		COUNT = KV_PINNED_BYTES_MAX / VALUE_BYTES + 10
	};
	static char value[VALUE_BYTES + 1];
	struct kv_pin *small, *large[COUNT];
	struct kvs s = kvs_new();
	uint64_t bytes;
	size_t revoked = 0;

	(void)state;
	(void)kvs_put(&s, "k", "1");
	small = kv_pin_new(s.kv, &prefix);
	(void)kvs_put(&s, "k", memset(value, 'v', VALUE_BYTES));
	for (size_t i = 0; i < COUNT; i++)
		large[i] = kv_pin_new(s.kv, &prefix);
	assert_int_equal(kvs_compact(&s, kvs_put(&s, "k", "2")), KV_OK);
	bytes = s.kv->pinned_bytes;
	for (size_t i = 0; i < COUNT; i++) {
		revoked += read_all(large[i], &s.reply) == KV_ERR_COMPACTED;
		assert_null(kv_pin_free(large[i]));
	}
	assert_true(bytes <= KV_PINNED_BYTES_MAX);
	assert_int_equal(revoked, 11);
	assert_int_equal(read_all(small, &s.reply), KV_OK);
	assert_string_equal(kvs_shown(&s.reply), "k=1");
	assert_null(kv_pin_free(small));
	kvs_release(&s);
}

static void test_kv_pin__a_replaced_store_lasts_until_its_last_pin_is_freed(void **state)
{
	struct kvs s = kvs_new();
	struct kv_pin *first, *second;

	(void)state;
	(void)kvs_put(&s, "k", "1");
	assert_false(kv_pin_orphan_store(s.kv));
	first = kv_pin_new(s.kv, &prefix);
	second = kv_pin_new(s.kv, &prefix);
	assert_false(kv_pin_is_orphaned(second));
	assert_true(kv_pin_orphan_store(s.kv));
	assert_null(kv_pin_free(first));
	assert_true(kv_pin_is_orphaned(second));
	assert_int_equal(read_all(second, &s.reply), KV_OK);
	assert_string_equal(kvs_shown(&s.reply), "k=1");
	assert_ptr_equal(kv_pin_free(second), s.kv);
	kvs_release(&s);
}
