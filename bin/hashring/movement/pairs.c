/*
 * Matches the nodes of two rings through a hash table of addresses.
 */
#include "bin/hashring/movement/pairs.h"

#include <stddef.h>

#include "base/mem.h"
#include "base/splitmix.h"
#include "codec/hash/xxh.h"
#include "collections/map.h"
#include "core/ring/slots.h"

#include "base/banned.h"

struct node_pair *pairs_of(const struct ring_spec *old, const struct ring_spec *new,
			   uint32_t *count_out)
{
	struct node_pair *pairs =
		mem_zalloc((size_t)old->node_count + new->node_count, sizeof(*pairs));
	uint32_t count = new->node_count;
	struct map addresses;

	map_init(&addresses, 0);
	for (uint32_t i = 0; i < new->node_count; i++) {
		/* Addresses are unique. */
		(void)map_add(&addresses, span_str(new->nodes[i].address), i);
		pairs[i] = (struct node_pair){ .old = PAIRS_NONE, .new = i };
	}
	for (uint32_t i = 0; i < old->node_count; i++) {
		const uint64_t *place = map_find(&addresses, span_str(old->nodes[i].address));

		if (place != NULL)
			pairs[*place].old = i;
		else
			pairs[count++] = (struct node_pair){ .old = i, .new = PAIRS_NONE };
	}
	map_release(&addresses);
	*count_out = count;
	return pairs;
}

uint64_t *pairs_placement_sums(const struct ring_spec *spec)
{
	uint64_t *sums = mem_zalloc(spec->node_count, sizeof(*sums));

	for (uint32_t i = 0; i < spec->node_count; i++) {
		const struct ring_node *n = &spec->nodes[i];

		/* An explicit haproxy ID is included as the seed. An automatic ID is not. */
		sums[i] = xxh64(span_str(n->label), n->has_own_id ? n->id : 0);
		if (spec->layout == RING_LAYOUT_TREE && n->zone != NULL)
			sums[i] = xxh64(span_str(n->zone), sums[i]);
	}
	/*
	 * If an address is on several lines (entries), add those after the first. The first line
	 * shares its address pointer with the node, and is included above.
	 */
	for (uint32_t i = 0; i < spec->entry_count; i++) {
		const struct ring_node *entry = &spec->entries[i];

		if (entry->address != spec->nodes[entry->node].address)
			sums[entry->node] +=
				xxh64(span_str(entry->label), entry->has_own_id ? entry->id : 0);
	}
	/* Tokens and slots are summed, so that their order does not matter. */
	for (size_t i = 0; i < spec->token_count; i++)
		sums[spec->tokens[i].node] += splitmix_of(spec->tokens[i].at + 1);
	for (uint32_t i = 0; spec->slots != NULL && i < RING_SLOTS; i++)
		sums[spec->slots[i]] += splitmix_of(i + 1);
	return sums;
}
