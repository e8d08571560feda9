/*
 * Sums up the replicas that a ring change moves, for each route (source node, destination node, and
 * the node that drops its replica). The sums are kept in a hash table, because few of the possible
 * routes occur.
 */
#include "bin/hashring/movement/moves.h"

#include <stdlib.h>

#include "base/mem.h"

#include "base/banned.h"

void moves_init(struct moves *m)
{
	*m = (struct moves){ .items = NULL };
	map_init(&m->index, 0);
}

void moves_release(struct moves *m)
{
	map_release(&m->index);
	mem_free(m->items);
	m->items = NULL;
}

struct ring_move *moves_of(struct moves *m, const struct ring_route *route)
{
	uint32_t nodes[] = { route->from, route->to, route->drop };
	struct span key = span_of(nodes, sizeof(nodes));
	const uint64_t *place = map_find(&m->index, key);

	if (place != NULL)
		return &m->items[*place];
	m->items = mem_room(m->items, m->count, &m->cap, sizeof(m->items[0]));
	(void)map_add(&m->index, key, m->count); /* the key is new */
	m->items[m->count] = (struct ring_move){ .route = *route };
	return &m->items[m->count++];
}

static int compare_moves(const void *left, const void *right)
{
	const struct ring_route *a = &((const struct ring_move *)left)->route;
	const struct ring_route *b = &((const struct ring_move *)right)->route;

	if (a->from != b->from)
		return a->from < b->from ? -1 : 1;
	if (a->to != b->to)
		return a->to < b->to ? -1 : 1;
	if (a->drop < b->drop)
		return -1;
	return a->drop > b->drop ? 1 : 0;
}

void moves_sort(struct moves *m)
{
	if (m->count > 1)
		qsort(m->items, m->count, sizeof(m->items[0]), compare_moves);
}
