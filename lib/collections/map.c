/*
 * Implements a hash map from byte strings to integers. The entries are stored in one array without
 * gaps, and a hash table (collections/key_table) finds the array index of a key.
 */
#include "collections/map.h"

#include "base/mem.h"

#include "base/banned.h"

static struct span key_of(const void *entries, size_t place)
{
	return ((const struct map_entry *)entries)[place].key;
}

void map_init(struct map *m, uint64_t seed)
{
	*m = (struct map){ .table = { .seed = seed } };
}

void map_release(struct map *m)
{
	for (size_t i = 0; i < m->count; i++)
		mem_free((void *)(uintptr_t)m->entries[i].key.data);
	mem_free(m->entries);
	key_table_release(&m->table);
	map_init(m, m->table.seed);
}

bool map_add(struct map *m, struct span key, uint64_t value)
{
	if (!key_table_add(&m->table, key_of, m->entries, key))
		return false;
	m->entries = mem_room(m->entries, m->count, &m->entries_cap, sizeof(m->entries[0]));
	m->entries[m->count++] = (struct map_entry){
		.key = span_of(mem_copy(key.data, key.len), key.len),
		.value = value,
	};
	return true;
}

uint64_t *map_find(const struct map *m, struct span key)
{
	size_t place = key_table_find(&m->table, key_of, m->entries, key);

	return place == KEY_TABLE_NONE ? NULL : &m->entries[place].value;
}

void map_remove(struct map *m, struct span key)
{
	size_t place = key_table_find(&m->table, key_of, m->entries, key);

	if (place == KEY_TABLE_NONE)
		return;
	key_table_remove(&m->table, key_of, m->entries, place);
	mem_free((void *)(uintptr_t)m->entries[place].key.data);
	m->entries[place] = m->entries[--m->count];
}
