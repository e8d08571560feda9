/*
 * Tests for reading a range in batches while the store keeps changing.
 */
#include "core/kv/kv.h"

#include "unit/unit.h"

#include "unit/kvs.h"

/* Create a store with about 60 live keys, older versions and some deleted keys. */
static struct kvs busy_store(uint64_t *random)
{
	struct kvs s = kvs_new();

	for (int i = 0; i < 300; i++) {
		char key[8];

		(void)snprintf(key, sizeof(key), "k%zu", unit_below(random, 80));
		if (unit_below(random, 4) == 0)
			(void)kvs_delete(&s, key, "");
		else
			(void)kvs_put(&s, key, key);
	}
	return s;
}

/* Read a range in batches, changing the store after each, and compare with a single full read. */
static void expect_pieces(struct kvs *s, const struct kv_range *range, size_t wanted)
{
	struct kv_cursor reading = kv_cursor_of(range);
	struct kv_reply whole, piece;
	size_t count = 0;

	kv_reply_init(&whole);
	kv_reply_init(&piece);
	assert_int_equal(kv_range(s->kv, range, &whole), KV_OK);
	while (!reading.is_done) {
		assert_int_equal(kv_cursor_read(s->kv, &reading, wanted, &piece), KV_OK);
		for (size_t i = 0; i < piece.item_count; i++, count++)
			assert_memory_equal(&piece.items[i], &whole.items[count],
					    sizeof(piece.items[i]));
		if (piece.item_count > 0) /* this may delete the cursor's resume key */
			(void)kvs_delete(s, "k", "k4");
		(void)kvs_put(s, "k0/new", "x");
		(void)kvs_put(s, "k99", "x");
	}
	assert_int_equal(count, whole.item_count);
	assert_int_equal(piece.results[0].count, whole.results[0].count);
	assert_int_equal(piece.results[0].has_more, whole.results[0].has_more);
	kv_cursor_release(&reading);
	kv_reply_release(&whole);
	kv_reply_release(&piece);
}

static void test_kv_cursor__all_batches_come_from_one_revision(void **state)
{
	uint64_t random = unit_seed(1);

	(void)state;
	for (int i = 0; i < 200; i++) {
		struct kvs s = busy_store(&random);
		struct kv_range range = { .keys = { SPAN_LITERAL("k"), SPAN_LITERAL("l") },
					  .limit = unit_below(&random, 60),
					  .order = i % 7 == 0 ? KV_SORT_DESCEND : KV_SORT_NONE,
					  .is_count_only = i % 11 == 0,
					  .min_mod = unit_below(&random, 100) };

		if (i % 2 == 0)
			range.target = (enum kv_sort_target)unit_below(&random, KV_SORT_VALUE + 1);
		if (i % 3 == 0)
			range.revision = kvs_revision(&s) - unit_below(&random, 50);
		expect_pieces(&s, &range, 1 + unit_below(&random, 2000));
		kvs_release(&s);
	}
}

/* Create, overwrite or delete a few of 3,000 keys. */
static void churn(struct kvs *s, uint64_t *random, size_t changes)
{
	for (size_t i = 0; i < changes; i++) {
		char key[8];

		(void)snprintf(key, sizeof(key), "k%zu", unit_below(random, 3000));
		if (unit_below(random, 3) == 0)
			(void)kvs_delete(s, key, "");
		else
			(void)kvs_put(s, key, "v");
	}
}

/* The store changes and is compacted between the pieces, which restructures its tree. */
static void test_kv_cursor__a_count_equals_the_number_of_items_of_a_full_read(void **state)
{
	uint64_t random = unit_seed(2);
	struct kvs s = kvs_new();

	(void)state;
	churn(&s, &random, 5000);
	for (int i = 0; i < 200; i++) {
		struct kv_range range = { .order = i % 2 == 0 ? KV_SORT_DESCEND : KV_SORT_NONE,
					  .limit = 1 + unit_below(&random, 20),
					  .is_count_only = i % 3 == 0,
					  .revision = kvs_revision(&s) };
		char key[8], end[8];
		struct kv_cursor reading;
		size_t expected;

		(void)snprintf(key, sizeof(key), "k%zu", unit_below(&random, 400));
		(void)snprintf(end, sizeof(end), "k%zu", unit_below(&random, 1000));
		range.keys = (struct kv_keys){ span_str(key), span_str(end) };
		expected = kvs_range(&s, key, end, 0);
		churn(&s, &random, unit_below(&random, 300));
		for (reading = kv_cursor_of(&range); !reading.is_done;) {
			churn(&s, &random, 2);
			if (unit_below(&random, 20) == 0)
				(void)kvs_compact(&s, range.revision);
			assert_int_equal(kv_cursor_read(s.kv, &reading, 2000, &s.reply), KV_OK);
		}
		assert_int_equal(s.reply.results[0].count, expected);
		assert_int_equal(s.reply.results[0].has_more,
				 !range.is_count_only && expected > range.limit);
		kv_cursor_release(&reading);
		assert_null(kv_check_invariants(s.kv));
	}
	kvs_release(&s);
}

static void test_kv_cursor__only_compacting_the_cursors_revision_fails_the_read(void **state)
{
	struct kv_range range = { .keys = { SPAN_LITERAL("\0"), SPAN_LITERAL("\0") } };
	struct kv_cursor reading = kv_cursor_of(&range);
	struct kvs s = kvs_new();
	uint64_t revision;

	(void)state;
	(void)kvs_put(&s, "a", "1");
	(void)kvs_put(&s, "b", "1");
	revision = kvs_put(&s, "c", "1");
	assert_int_equal(kv_cursor_read(s.kv, &reading, 1, &s.reply), KV_OK);
	assert_string_equal(kvs_shown(&s.reply), "a=1");
	(void)kvs_delete(&s, "b", "");
	assert_int_equal(kvs_compact(&s, revision), KV_OK);
	assert_int_equal(kv_cursor_read(s.kv, &reading, 1, &s.reply), KV_OK);
	assert_string_equal(kvs_shown(&s.reply), "b=1");
	assert_int_equal(kvs_compact(&s, revision + 1), KV_OK);
	assert_int_equal(kv_cursor_read(s.kv, &reading, 1, &s.reply), KV_ERR_COMPACTED);
	kv_cursor_release(&reading);
	kvs_release(&s);
}

/*
 * The values include NUL bytes and prefixes of other values. Equal values sort by ascending key in
 * both directions.
 */
static void test_kv_cursor__values_sort_in_byte_order(void **state)
{
	static const struct {
		const char *bytes;
		size_t size;
	} values[] = { { "", 0 },    { "\0", 1 }, { "\0\0", 2 },  { "\0\1", 2 },
		       { "\1", 1 },  { "a", 1 },  { "a\0", 2 },   { "a\0b", 3 },
		       { "a\1", 2 }, { "ab", 2 }, { "a\377", 2 }, { "\377", 1 } };
	enum {
		COUNT = ARRAY_COUNT(values)
	};
	struct kv_range range = { .keys = { SPAN_LITERAL("k"), SPAN_LITERAL("l") },
				  .target = KV_SORT_VALUE };
	struct kvs s = kvs_new();

	(void)state;
	for (size_t i = 0; i < 2 * COUNT; i++) { /* each value twice */
		struct kv_op op = { .type = KV_OP_PUT };
		char key[8];
		size_t at = i * 7 % COUNT;

		(void)snprintf(key, sizeof(key), "k%02zu", i);
		op.put.key = span_str(key);
		op.put.value = span_of(values[at].bytes, values[at].size);
		assert_int_equal(kvs_op(&s, op), KV_OK);
	}
	for (int is_back = 0; is_back < 2; is_back++) {
		range.order = is_back ? KV_SORT_DESCEND : KV_SORT_ASCEND;
		assert_int_equal(kv_range(s.kv, &range, &s.reply), KV_OK);
		assert_int_equal(s.reply.item_count, 2 * COUNT);
		for (size_t i = 0; i < 2 * COUNT; i++) {
			size_t at = is_back ? COUNT - 1 - i / 2 : i / 2;
			const struct kv_item *item = &s.reply.items[i];

			assert_true(span_equal(item->value,
					       span_of(values[at].bytes, values[at].size)));
			if (i % 2 == 1)
				assert_true(span_compare(item[-1].key, item->key) < 0);
		}
	}
	kvs_release(&s);
}
