/*
 * Handles a server address that occurs on several lines of a ring file. It merges those lines
 * (entries) into the one node that the user sees, and expands the node into separate servers again
 * to compute the placement of keys.
 */
#include "core/ring/repeats.h"

#include <errno.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "collections/map.h"

#include "base/banned.h"

bool repeats_are_allowed(enum ring_layout layout)
{
	return ring_is_nginx(layout) || ring_is_haproxy(layout) || ring_is_twemproxy(layout) ||
	       layout == RING_LAYOUT_KETAMA;
}

/* Set each line's node index, and return the number of distinct addresses. */
static uint32_t number_addresses(struct ring_spec *spec)
{
	struct map addresses;
	uint32_t count = 0;

	map_init(&addresses, 0);
	for (uint32_t i = 0; i < spec->node_count; i++) {
		struct span address = span_str(spec->nodes[i].address);

		count += map_add(&addresses, address, count);
		spec->nodes[i].node = (uint32_t)*map_find(&addresses, address);
	}
	map_release(&addresses);
	return count;
}

/*
 * Return the weight of a node after entry is added to it. In nginx-consistent, the entries have the
 * same points, and any entry that is up serves them all. Elsewhere, the weights of the entries that
 * are up are added, or those of all entries while none is up.
 */
static uint32_t merged_weight(enum ring_layout layout, const struct ring_node *n,
			      const struct ring_node *entry)
{
	bool is_up = entry->state == RING_STATE_UP;

	if (layout == RING_LAYOUT_NGINX_CONSISTENT)
		return n->weight > entry->weight ? n->weight : entry->weight;
	if (is_up != (n->state == RING_STATE_UP))
		return is_up ? entry->weight : n->weight;
	return entry->weight > UINT32_MAX - n->weight ? UINT32_MAX : n->weight + entry->weight;
}

/*
 * Merge one line of the ring file into the node that has its address. The node is up if any of its
 * lines is up. Return 0, or -EBADMSG if the lines name different zones.
 */
static int add_entry(struct ring_spec *spec, const struct ring_node *entry, struct err *err)
{
	struct ring_node *n = &spec->nodes[entry->node];

	if (n->address == NULL) {
		*n = *entry; /* the first line with this address */
		return 0;
	}
	if (n->zone != NULL && entry->zone != NULL && strcmp(n->zone, entry->zone) != 0)
		return err_set(err, -EBADMSG, "line %u: node %s is already in zone %s", entry->line,
			       n->address, n->zone);
	if (n->zone == NULL)
		n->zone = entry->zone;
	n->weight = merged_weight(spec->layout, n, entry);
	n->has_own_id = n->has_own_id && entry->has_own_id;
	if (entry->state == RING_STATE_UP)
		n->state = RING_STATE_UP;
	return 0;
}

int repeats_merge(struct ring_spec *spec, struct err *err)
{
	uint32_t count = number_addresses(spec);
	int r = 0;

	if (count == spec->node_count)
		return 0;
	spec->entries = spec->nodes;
	spec->entry_count = spec->node_count;
	spec->nodes = mem_zalloc(count, sizeof(spec->nodes[0]));
	spec->nodes_cap = spec->node_count = count;
	for (uint32_t i = 0; r == 0 && i < spec->entry_count; i++)
		r = add_entry(spec, &spec->entries[i], err);
	return r;
}

struct ring_spec repeats_expand(const struct ring_spec *spec)
{
	struct ring_spec expanded = ring_spec_lines(spec);

	assert(spec->entries != NULL);
	expanded.nodes = mem_resize(NULL, spec->entry_count, sizeof(expanded.nodes[0]));
	for (uint32_t i = 0; i < spec->entry_count; i++) {
		struct ring_node *entry = &expanded.nodes[i];

		*entry = spec->entries[i];
		if (entry->state == RING_STATE_UP)
			entry->state = spec->nodes[entry->node].state;
	}
	return expanded;
}
