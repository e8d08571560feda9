/*
 * Tests of lock admission over all short queues, and of the encoding of queue entries.
 */
#include "client/recipes/lock_queue.h"

#include "unit/unit.h"

#include "base/limit.h"

static struct lock_entry place_of(unsigned kind)
{
	return (struct lock_entry){ .mode = (enum lock_mode)kind, .slots = 2 };
}

/* In every queue of up to five entries, the entries admitted together must be compatible. */
static void test_lock_queue__only_compatible_entries_are_admitted_together(void **state)
{
	(void)state;
	for (unsigned queue = 0; queue < 3 * 3 * 3 * 3 * 3; queue++) {
		size_t holders[LOCK_SLOTS + 1] = { 0 }, all = 0;
		struct lock_predecessors before = { { 0 } };

		for (unsigned i = 0, rest = queue; i < 5; i++, rest /= 3) {
			struct lock_entry place = place_of(rest % 3);

			if (lock_entry_blockers(&place, &before) == 0) {
				holders[place.mode]++;
				all++;
			}
			before.counts[place.mode]++;
		}
		assert_true(all > 0);
		assert_true(holders[LOCK_EXCLUSIVE] == 0 || all == 1);
		assert_true(holders[LOCK_SHARED] == 0 || all == holders[LOCK_SHARED]);
		assert_true(holders[LOCK_SLOTS] <= 2);
	}
}

/* lock_entry_blockers() returns exactly the number of predecessors that must leave. */
static void test_lock_queue__blockers_counts_the_entries_that_must_leave(void **state)
{
	struct lock_predecessors before = { .counts = { 0, 0, 5 } };
	struct lock_entry place = place_of(LOCK_SLOTS);

	(void)state;
	assert_int_equal(lock_entry_blockers(&place, &before), 4);
	before.counts[LOCK_SLOTS] = 1;
	assert_int_equal(lock_entry_blockers(&place, &before), 0);
	before.counts[LOCK_SHARED] = 2;
	assert_int_equal(lock_entry_blockers(&place, &before), 2);
}

static void test_lock_queue__an_entry_round_trips(void **state)
{
	struct lock_entry place = { .mode = LOCK_SLOTS,
				    .kind = LOCK_KEPT,
				    .slots = 3,
				    .host = SPAN_LITERAL("host"),
				    .pid = 17,
				    .since_s = 1700000000,
				    .command = SPAN_LITERAL("a\tb\nc") };
	struct kv_item item = { .key = SPAN_LITERAL("holdfast/lock/a/b\t00000000000000ff"),
				.create_revision = 9,
				.lease = 5 };
	struct buf value = BUF_INIT(LIMIT_RECORD_BYTES);
	struct lock_entry read;

	(void)state;
	lock_entry_write(&place, &value);
	item.value = buf_span(&value);
	assert_true(lock_entry_parse(&item, &read));
	assert_true(span_equal(read.name, SPAN_LITERAL("a/b")));
	assert_true(span_equal(read.host, place.host));
	assert_true(span_equal(read.command, SPAN_LITERAL("a b c")));
	assert_int_equal(read.lease, 5);
	assert_int_equal(read.token, 9);
	assert_int_equal(read.mode, LOCK_SLOTS);
	assert_int_equal(read.kind, LOCK_KEPT);
	assert_int_equal(read.slots + read.pid, 20);
	assert_int_equal(read.since_s, 1700000000);
	item.key.len--;
	assert_false(lock_entry_parse(&item, &read));
	buf_release(&value);
}

static void test_lock_queue__names_are_validated(void **state)
{
	char longest[LIMIT_NAME_BYTES + 2];

	(void)state;
	memset(longest, 'x', sizeof(longest));
	longest[LIMIT_NAME_BYTES + 1] = '\0';
	assert_false(lock_name_is_valid(longest));
	assert_true(lock_name_is_valid(longest + 1));
	assert_false(lock_name_is_valid(""));
	assert_false(lock_name_is_valid("a\tb"));
	assert_true(lock_name_is_valid("a b/ä"));
}
