/*
 * Tests of the table of a parity set. It round-trips, and corrupt tables and names that escape the
 * directory are rejected.
 */
#include "codec/manifest/parity.h"

#include <errno.h>

#include "unit/unit.h"

enum {
	TABLE_BYTES_MAX = 4096
};

static void write_set(const char *name, struct buf *table)
{
	struct parity_set *set = parity_new();

	set->block_size = PARITY_BLOCK_BYTES;
	parity_add(set, span_str("a"), PARITY_BLOCK_BYTES + 1, false);
	parity_add(set, span_str(name), 0, false);
	parity_add(set, span_str("p"), parity_length(set), true);
	for (uint64_t at = 0; at <= PARITY_BLOCK_BYTES; at++)
		parity_add_crc(&set->files[0], set->block_size, at, SPAN_LITERAL("x"));
	buf_reset(table);
	assert_int_equal(parity_write(set, table), 0);
	parity_free(set);
}

static void test_parity__a_table_round_trips(void **state)
{
	struct buf table = BUF_INIT(TABLE_BYTES_MAX);
	struct parity_set *set = parity_new();
	struct err err;

	(void)state;
	write_set("sub/b", &table);
	assert_int_equal(parity_read(set, buf_span(&table), &err), 0);
	assert_int_equal(set->data_count, 2);
	assert_int_equal(set->parity_count, 1);
	assert_string_equal(set->files[1].name, "sub/b");
	assert_int_equal(set->files[0].block_count, 2);
	assert_int_equal(set->files[0].crcs[1], 0xa93c5f93); /* of "x" */
	assert_int_equal(set->files[2].size, PARITY_BLOCK_BYTES + 2);
	parity_free(set);
	buf_release(&table);
}

static void test_parity__an_odd_block_size_is_rejected(void **state)
{
	struct buf table = BUF_INIT(TABLE_BYTES_MAX);
	struct parity_set *set = parity_new();
	struct err err;

	(void)state;
	set->block_size = PARITY_BLOCK_BYTES + 1;
	parity_add(set, SPAN_LITERAL("a"), 2, false);
	parity_add(set, SPAN_LITERAL("p"), 2, true);
	assert_int_equal(parity_write(set, &table), 0);
	parity_free(set);
	set = parity_new();
	assert_int_equal(parity_read(set, buf_span(&table), &err), -EBADMSG);
	parity_free(set);
	buf_release(&table);
}

static void test_parity__escaping_names_and_truncated_tables_are_rejected(void **state)
{
	static const char *const names[] = { "/etc/passwd", "../x", "a/../../x", "./a" };
	struct buf table = BUF_INIT(TABLE_BYTES_MAX);
	struct err err;

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
		struct parity_set *set = parity_new();

		write_set(names[i], &table);
		assert_int_equal(parity_read(set, buf_span(&table), &err), -EBADMSG);
		parity_free(set);
	}
	write_set("b", &table);
	for (size_t size = 0; size < table.size; size++) {
		struct parity_set *set = parity_new();

		assert_int_equal(parity_read(set, span_of(table.data, size), &err), -EBADMSG);
		parity_free(set);
	}
	buf_release(&table);
}

static void test_parity__a_header_matches_only_its_own_table(void **state)
{
	struct buf table = BUF_INIT(TABLE_BYTES_MAX);
	char head[PARITY_HEAD_BYTES];

	(void)state;
	write_set("b", &table);
	parity_write_head(buf_span(&table), head);
	assert_int_equal(parity_read_head(head), table.size);
	assert_true(parity_fits(head, buf_span(&table)));
	table.data[table.size / 2] ^= 1;
	assert_false(parity_fits(head, buf_span(&table)));
	table.data[table.size / 2] ^= 1;
	for (size_t at = 0; at < sizeof(head); at++) {
		head[at] ^= 1;
		assert_int_equal(parity_read_head(head), 0);
		head[at] ^= 1;
	}
	buf_release(&table);
}
