/*
 * A hash table whose buckets are lists of array indexes. A list refers to an element by its index
 * plus 1, and ends with 0. An element with the key 0 is in no list.
 */
#include "collections/chains.h"

#include "base/assert.h"
#include "base/mem.h"
#include "base/splitmix.h"

#include "base/banned.h"

struct chains_link {
	uint32_t key, next;
};

static uint32_t key_of(uint64_t hash)
{
	const uint32_t key = (uint32_t)splitmix_of(hash);

	return key != 0 ? key : 1;
}

static void insert(struct chains *c, size_t place)
{
	struct chains_link *link = &c->links[place];
	uint32_t *head = &c->heads[link->key % c->head_count];

	if (link->key == 0)
		return;
	link->next = *head;
	*head = (uint32_t)place + 1;
}

static void append(struct chains *c, uint32_t key)
{
	assert(c->count < UINT32_MAX);
	c->links = mem_room(c->links, c->count, &c->cap, sizeof(c->links[0]));
	c->links[c->count++] = (struct chains_link){ .key = key };
	if (c->count <= 2 * c->head_count) {
		insert(c, c->count - 1);
		return;
	}
	mem_free(c->heads);
	c->head_count = c->count;
	c->heads = mem_zalloc(c->head_count, sizeof(c->heads[0]));
	for (size_t i = 0; i < c->count; i++)
		insert(c, i);
}

void chains_add(struct chains *c, uint64_t hash)
{
	append(c, key_of(hash));
}

void chains_skip(struct chains *c)
{
	append(c, 0);
}

struct chains_cursor chains_find(struct chains *c, uint64_t hash)
{
	const uint32_t key = key_of(hash);

	return (struct chains_cursor){ .key = key,
				       .next = c->count == 0 ? nullptr
							     : &c->heads[key % c->head_count],
				       .links = c->links };
}

bool chains_next(struct chains_cursor *cursor)
{
	while (cursor->next != nullptr && *cursor->next != 0) {
		cursor->found = cursor->next;
		cursor->place = *cursor->found - 1;
		cursor->next = &cursor->links[cursor->place].next;
		if (cursor->links[cursor->place].key == cursor->key)
			return true;
	}
	return false;
}

void chains_drop(struct chains_cursor *cursor)
{
	cursor->links[cursor->place].key = 0;
	*cursor->found = *cursor->next;
	cursor->next = cursor->found;
}

void chains_release(struct chains *c)
{
	mem_free(c->heads);
	mem_free(c->links);
	*c = (struct chains){};
}
