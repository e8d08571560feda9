/*
 * Maps names to the lines of a manifest in a hash table.
 *
 * The table uses open addressing with linear probing and a load factor of at most 3/4.
 */
#include "engine/ckcheck/scan/name_index.h"

#include "base/mem.h"
#include "codec/hash/xxh.h"

#include "base/banned.h"

enum {
	FIRST_SLOTS = 64
};

/* Return the slot that holds this name, or the empty slot in which to insert it. */
static struct name_slot *find_slot(const struct name_index *names, name_index_fn *name_of,
				   const void *lines, struct span name, uint32_t hash)
{
	size_t mask = names->slot_count - 1, at = hash & mask;

	while (names->slots[at].number != 0 &&
	       (names->slots[at].hash != hash ||
		!span_equal(name_of(lines, names->slots[at].number - 1), name)))
		at = (at + 1) & mask;
	return &names->slots[at];
}

/* Double the number of slots, and insert the used slots again by their stored hashes. */
static void grow(struct name_index *names)
{
	size_t count = names->slot_count == 0 ? FIRST_SLOTS : 2 * names->slot_count;
	struct name_slot *slots = mem_zalloc(count, sizeof(slots[0]));

	for (size_t i = 0; i < names->slot_count; i++) {
		size_t at = names->slots[i].hash & (count - 1);

		if (names->slots[i].number == 0)
			continue; /* an empty slot */
		while (slots[at].number != 0)
			at = (at + 1) & (count - 1);
		slots[at] = names->slots[i];
	}
	mem_free(names->slots);
	names->slots = slots;
	names->slot_count = count;
}

uint32_t name_index_find(const struct name_index *names, name_index_fn *name_of, const void *lines,
			 struct span name)
{
	if (names->count == 0)
		return 0;
	return find_slot(names, name_of, lines, name, (uint32_t)xxh3(name, 0))->number;
}

uint32_t *name_index_add(struct name_index *names, name_index_fn *name_of, const void *lines,
			 struct span name)
{
	uint32_t hash = (uint32_t)xxh3(name, 0);
	struct name_slot *slot;

	if (names->count >= names->slot_count / 4 * 3)
		grow(names);
	slot = find_slot(names, name_of, lines, name, hash);
	slot->hash = hash;
	names->count += slot->number == 0;
	return &slot->number;
}

void name_index_release(struct name_index *names)
{
	mem_free(names->slots);
	*names = (struct name_index){ .count = 0 };
}
