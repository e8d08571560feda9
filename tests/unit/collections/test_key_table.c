/*
 * Tests of the hash table for items that contain their own keys. test_map.c tests the same table
 * further, through the map.
 */
#include "collections/key_table.h"

#include <stdio.h>

#include "unit/unit.h"

enum {
	THINGS = 1000
};

struct thing {
	int value;
	char name[12];
};

static struct span name_of(const void *things, size_t place)
{
	return span_str(((const struct thing *)things)[place].name);
}

static void test_key_table__each_item_is_found_by_its_key(void **state)
{
	static struct thing things[THINGS];
	struct key_table t = { .seed = 7 };

	(void)state;
	assert_int_equal(key_table_find(&t, name_of, things, SPAN_LITERAL("0")), KEY_TABLE_NONE);
	for (int i = 0; i < THINGS; i++) {
		(void)snprintf(things[i].name, sizeof(things[i].name), "%d", i);
		assert_true(key_table_add(&t, name_of, things, span_str(things[i].name)));
		assert_false(key_table_add(&t, name_of, things, span_str(things[i / 2].name)));
	}
	assert_int_equal(t.count, THINGS);
	for (size_t i = 0; i < THINGS; i++)
		assert_int_equal(key_table_find(&t, name_of, things, span_str(things[i].name)), i);
	assert_int_equal(key_table_find(&t, name_of, things, SPAN_LITERAL("a")), KEY_TABLE_NONE);
	key_table_release(&t);
	assert_int_equal(key_table_find(&t, name_of, things, SPAN_LITERAL("0")), KEY_TABLE_NONE);
}
