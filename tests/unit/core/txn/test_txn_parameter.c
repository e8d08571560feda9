/*
 * Tests of merging and encoding the parameters of a transaction.
 */
#include "core/txn/parameter.h"

#include <errno.h>

#include "codec/wire_buf.h"
#include "unit/unit.h"

static int read_back(const struct txn_parameter *items, size_t count)
{
	struct buf bytes = BUF_INIT(1000);
	struct wire_writer w = wire_buf(&bytes);
	struct arena arena = ARENA_INIT;
	struct wire reader;
	int r;

	txn_parameters_write(&w, (struct txn_parameters){ .items = items, .count = count });
	assert_int_equal(wire_end(&w), 0);
	reader = wire_reader(buf_span(&bytes));
	(void)txn_parameters_read(&reader, &arena);
	r = wire_done(&reader);
	arena_release(&arena);
	buf_release(&bytes);
	return r;
}

static void test_txn_parameter__invalid_and_repeated_names_are_not_decoded(void **state)
{
	const struct txn_parameter items[] = {
		{ .name = SPAN_LITERAL("a"), .value = SPAN_LITERAL("\0") },
		{ .name = SPAN_LITERAL("a"), .value = SPAN_LITERAL("") },
		{ .name = SPAN_LITERAL("b=c"), .value = SPAN_LITERAL("") }
	};

	(void)state;
	assert_int_equal(read_back(items, 1), 0);
	assert_int_equal(read_back(items, 2), -EBADMSG);
	assert_int_equal(read_back(items + 2, 1), -EBADMSG);
}

static void test_txn_parameter__a_merge_overrides_and_respects_the_size_limit(void **state)
{
	struct arena arena = ARENA_INIT;
	const struct span large =
		span_of(arena_zalloc(&arena, TXN_PARAMETERS_BYTES, 1), TXN_PARAMETERS_BYTES);
	const struct txn_parameter items[] = {
		{ .name = SPAN_LITERAL("a"), .value = large },
		{ .name = SPAN_LITERAL("b"), .value = SPAN_LITERAL("1") },
		{ .name = SPAN_LITERAL("a"), .value = SPAN_LITERAL("2") }
	};
	const struct txn_parameters base = { items, 1 }, b = { items + 1, 1 },
				    both = { items + 1, 2 };
	struct txn_parameters merged;

	(void)state;
	assert_int_equal(txn_parameters_merge(base, b, &arena, &merged), -EMSGSIZE);
	assert_int_equal(txn_parameters_merge(base, both, &arena, &merged), 0);
	assert_int_equal(merged.count, 2);
	assert_string_equal(txn_parameters_find(merged, SPAN_LITERAL("a"))->value.data, "2");
	arena_release(&arena);
}
