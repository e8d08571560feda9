/*
 * Selects a key's nodes in the ring layouts "rendezvous" and "tree". Each candidate, a node or a
 * zone of nodes, draws a pseudorandom "straw", and the shortest straw wins.
 *
 * A straw's length is -ln(u) / weight, where u is between 0 and 1 and depends on the key and the
 * candidate. Each candidate therefore wins in proportion to its weight, and changing one weight
 * moves keys only to or from that candidate.
 *
 * A zone's weight includes its inactive nodes, so that when a node goes down, only that node's keys
 * move. A key's replicas are drawn in rounds, and each zone supplies at most one node per round.
 *
 * Nodes and zones are the items of a tree, and are linked by index through `parent`, `child` and
 * `sibling`. The index ROOT also stands for no item, so an item whose `child` is ROOT is a node.
 * active_count counts the active nodes at or below an item, and active_children those directly in a
 * zone.
 */
#include "core/ring/straws.h"

#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/splitmix.h"
#include "codec/hash/xxh.h"
#include "collections/map.h"

#include "base/banned.h"

enum {
	ROOT = 0 /* as a child or sibling link, ROOT means none */
};

/* An item of the hierarchy: a node or a zone. */
struct item {
	uint64_t seed; /* seed for the item's draws */
	double weight; /* total weight of the nodes in the item */
	uint32_t active_count; /* active nodes in the item */
	uint32_t active_children; /* active nodes that are direct children */
	uint32_t node; /* node index, for a leaf */
	/* Item indexes of the parent, first child and next sibling. */
	uint32_t parent, child, sibling;
};

struct straws {
	struct item *items;
	size_t count, cap;
	uint32_t *node_items; /* item index of each node */
	uint32_t *zones; /* each node's zone after straws_spread; otherwise NULL */
};

static uint32_t add_item(struct straws *s, uint32_t parent, uint64_t seed)
{
	uint32_t item = (uint32_t)s->count;

	s->items = mem_room(s->items, s->count, &s->cap, sizeof(s->items[0]));
	s->items[s->count++] = (struct item){ .seed = seed, .parent = parent };
	if (item != ROOT) {
		s->items[item].sibling = s->items[parent].child;
		s->items[parent].child = item;
	}
	return item;
}

/* Return the item for a zone path such as eu-1/r1, creating it and its ancestors if necessary. */
static uint32_t find_zone(struct straws *s, struct map *zones, struct span zone, uint64_t seed)
{
	uint32_t item = ROOT;

	/* Visit each prefix of the path that ends a component, as in eu-1 and then eu-1/r1. */
	for (size_t end = 1; end <= zone.len; end++) {
		struct span path = span_of(zone.data, end);
		const uint64_t *known;

		if (end < zone.len && zone.data[end] != '/')
			continue;
		known = map_find(zones, path);
		if (known == NULL) {
			item = add_item(s, item, splitmix_of(xxh64(path, seed)));
			(void)map_add(zones, path, item);
		} else {
			item = (uint32_t)*known;
		}
	}
	return item;
}

struct straws *straws_new(const struct ring_spec *spec, const bool *takes_keys)
{
	struct straws *s = mem_zalloc(1, sizeof(*s));
	struct map zones;

	map_init(&zones, 0);
	s->node_items = mem_resize(NULL, spec->node_count, sizeof(s->node_items[0]));
	(void)add_item(s, ROOT, 0); /* the root of the hierarchy */
	for (uint32_t i = 0; i < spec->node_count; i++) {
		const struct ring_node *n = &spec->nodes[i];
		/* In layout rendezvous, all nodes are children of the root. */
		bool has_zone = spec->layout == RING_LAYOUT_TREE && n->zone != NULL;
		uint32_t zone =
			has_zone ? find_zone(s, &zones, span_str(n->zone), spec->seed) : ROOT;
		uint32_t item = add_item(s, zone, xxh64(span_str(n->label), spec->seed));

		s->node_items[i] = item;
		s->items[item].node = i;
		s->items[zone].active_children += takes_keys[i];
		/* Add the node to the totals of its own item and of each ancestor. */
		for (;; item = s->items[item].parent) {
			s->items[item].weight += n->weight;
			s->items[item].active_count += takes_keys[i];
			if (item == ROOT)
				break;
		}
	}
	map_release(&zones);
	return s;
}

void straws_spread(struct straws *s, const uint32_t *zones, uint32_t node_count)
{
	s->zones = mem_resize(NULL, node_count, sizeof(s->zones[0]));
	memcpy(s->zones, zones, node_count * sizeof(s->zones[0]));
}

void straws_free(struct straws *s)
{
	if (s == NULL)
		return;
	mem_free(s->items);
	mem_free(s->node_items);
	mem_free(s->zones);
	mem_free(s);
}

/*
 * Compute -ln(draw / 2^64) from the series for the inverse hyperbolic tangent. libm is avoided
 * because its rounding may differ between hosts, which would move keys.
 */
static double minus_ln(uint64_t draw)
{
	const double sqrt_half = 0.70710678118654752, ln2 = 0.69314718055994531;
	/* Write the argument as x / 2^doublings, with x near 1. Setting bit 0 avoids ln(0). */
	int doublings = __builtin_clzll(draw | 1);
	double x = (double)((draw | 1) << doublings) * 0x1p-64;
	double y, square, sum = 0;

	if (x < sqrt_half) {
		x *= 2;
		doublings++;
	}
	/* -ln(x) = 2 * atanh(y) = 2 * y * (1 + y^2/3 + y^4/5 + ... + y^14/15), by Horner's rule. */
	y = (1 - x) / (1 + x);
	square = y * y;
	for (int i = 15; i > 0; i -= 2)
		sum = sum * square + 1.0 / i;
	return doublings * ln2 + 2 * y * sum;
}

struct straw {
	uint32_t item;
	uint64_t draw;
	double weight, length; /* length is negative until it has been computed */
};

static double length_of(struct straw *s)
{
	if (s->length < 0)
		s->length = minus_ln(s->draw) / s->weight;
	return s->length;
}

/*
 * Compare two straws. With equal weights, the higher draw is shorter, and no logarithm is needed.
 */
static bool is_shorter(struct straw *a, struct straw *b)
{
	return a->weight == b->weight ? a->draw > b->draw : length_of(a) < length_of(b);
}

/* The nodes selected for a key so far. */
struct drawn {
	const uint32_t *nodes;
	uint32_t count;
	uint32_t round, round_start; /* 0-based round number, and the index of its first node */
};

static bool contains_node(const struct straws *s, uint32_t item, uint32_t node)
{
	uint32_t at = s->node_items[node];

	while (at != ROOT && at != item)
		at = s->items[at].parent;
	return at == item;
}

/* Count the selected nodes that are in the item. */
static uint32_t count_in(const struct straws *s, uint32_t item, const struct drawn *d)
{
	uint32_t found = 0;

	for (uint32_t i = 0; i < d->count; i++)
		found += contains_node(s, item, d->nodes[i]);
	return found;
}

/*
 * Return true if the item, a node or a zone, can supply a key's next node. That requires an active
 * node that has not been selected, and whose zone has not supplied a node in this round. d lists
 * the nodes selected so far.
 */
static bool can_supply(const struct straws *s, uint32_t item, const struct drawn *d)
{
	const struct item *it = &s->items[item];
	uint32_t unavailable = 0; /* active nodes in the item that cannot be selected now */

	for (uint32_t i = 0; i < d->count; i++) {
		uint32_t zone = s->items[s->node_items[d->nodes[i]]].parent;
		/*
		 * The nodes from round_start on were selected in this round. Those directly under
		 * the root have no zone, and do not exclude each other.
		 */
		bool zone_has_supplied = i >= d->round_start && zone != ROOT;

		/* The item is a node of a zone that has already supplied one in this round. */
		if (zone_has_supplied && it->child == ROOT && it->parent == zone)
			return false;
		if (!contains_node(s, item, d->nodes[i]))
			continue; /* this selection does not affect the item */
		/*
		 * A selection in this round excludes all nodes of its zone. The zone supplied one
		 * node in each earlier round, and those d->round nodes are counted already.
		 */
		if (zone_has_supplied)
			unavailable += s->items[zone].active_children - d->round;
		else
			unavailable++;
	}
	return unavailable < it->active_count;
}

/* Count the entries of nodes that are in the same zone as node. */
static uint32_t count_beside(const struct straws *s, uint32_t node, const uint32_t *nodes,
			     uint32_t count)
{
	uint32_t found = 0;

	for (uint32_t i = 0; i < count; i++)
		found += s->zones[nodes[i]] == s->zones[node];
	return found;
}

/*
 * Return how many selected nodes count against the item, or UINT32_MAX if it cannot supply another.
 */
static uint32_t count_used(const struct straws *s, uint32_t item, const struct drawn *d)
{
	const struct item *it = &s->items[item];

	/* The item is a zone, or a node within a zone. */
	if (it->child != ROOT || it->parent != ROOT)
		return can_supply(s, item, d) ? count_in(s, item, d) : UINT32_MAX;
	/* The item is a node directly under the root, as all nodes are in layout rendezvous. */
	if (it->active_count == 0 || ring_is_among(d->nodes, d->count, it->node))
		return UINT32_MAX;
	return s->zones != NULL ? count_beside(s, it->node, d->nodes, d->count) : 0;
}

/*
 * Return the child of zone with the shortest straw, among the children that have supplied the
 * fewest of the key's nodes so far. `drawn` lists those nodes. As a link between items, ROOT means
 * none.
 */
static uint32_t draw_item(const struct straws *s, uint32_t zone, uint64_t hash,
			  const struct drawn *drawn)
{
	struct straw best = { .item = ROOT };
	uint32_t fewest_used = LIMIT_RING_REPLICAS;

	for (uint32_t i = s->items[zone].child; i != ROOT; i = s->items[i].sibling) {
		const struct item *item = &s->items[i];
		/* A shortcut for a key's first node, when nothing has been selected yet. */
		bool is_trivially_unused = drawn->count == 0 && item->active_count > 0;
		uint32_t used = is_trivially_unused ? 0 : count_used(s, i, drawn);
		struct straw straw;

		if (used > fewest_used)
			continue; /* includes UINT32_MAX, for a child that cannot supply a node */
		straw = (struct straw){ .item = i,
					.draw = splitmix_of(hash ^ item->seed),
					.weight = item->weight,
					.length = -1 }; /* computed only if is_shorter needs it */
		if (used < fewest_used || is_shorter(&straw, &best))
			best = straw;
		fewest_used = used;
	}
	assert(best.item != ROOT);
	return best.item;
}

void straws_nodes(const struct straws *s, uint64_t hash, uint32_t count, uint32_t *nodes)
{
	for (struct drawn d = { .nodes = nodes }; d.count < count; d.count++) {
		uint32_t item = ROOT;

		/* Start a new round once every zone has supplied a node or has none left. */
		if (!can_supply(s, ROOT, &d)) {
			d.round++;
			d.round_start = d.count;
		}
		/* Descend from the root, drawing one child at each level, until it is a node. */
		do
			item = draw_item(s, item, hash, &d);
		while (s->items[item].child != ROOT);
		nodes[d.count] = s->items[item].node;
	}
}

/*
 * What an item can supply in the first round, as long as only failed nodes are selected. A node is
 * "spare" if it is active, and neither it nor an active sibling node has failed. Directly under the
 * root, siblings do not count. The first round cannot exclude a spare node, nor end without one.
 */
struct exposure {
	uint32_t failed_max; /* upper bound for the number of nodes that the item supplies */
	bool has_spare; /* the item is a spare node, or contains one */
	bool has_failed_child; /* never set for the root */
};

/* Compute the exposure of a zone, or of the root, from those of its children. */
static void expose_zone(const struct straws *s, uint32_t zone, struct exposure *exposures)
{
	uint32_t per_child_max = UINT32_MAX;

	/*
	 * A child with a spare node can always supply a node. draw_item prefers the least used
	 * child, so no sibling gets more than one node ahead of such a child.
	 */
	for (uint32_t i = s->items[zone].child; i != ROOT; i = s->items[i].sibling)
		if (exposures[i].has_spare && exposures[i].failed_max < per_child_max)
			per_child_max = exposures[i].failed_max + 1;
	for (uint32_t i = s->items[zone].child; i != ROOT; i = s->items[i].sibling) {
		uint32_t failed_max = exposures[i].failed_max;

		exposures[zone].failed_max +=
			failed_max < per_child_max ? failed_max : per_child_max;
		exposures[zone].has_spare |= exposures[i].has_spare;
	}
}

bool straws_must_have_survivor(const struct straws *s, const bool *has_failed, uint32_t count)
{
	struct exposure *exposures = mem_zalloc(s->count, sizeof(exposures[0]));
	bool has_survivor;

	/*
	 * Bound the number of failed nodes that the first round can select (failed_max). A zone
	 * supplies only one of its own nodes in a round, so count only its first failed node. Nodes
	 * directly under the root have no zone, and all count.
	 */
	for (uint32_t i = ROOT + 1; i < s->count; i++) {
		const struct item *item = &s->items[i];
		bool is_active_node = item->child == ROOT && item->active_count > 0;

		if (is_active_node && has_failed[item->node] &&
		    !exposures[item->parent].has_failed_child) {
			exposures[i].failed_max = 1;
			exposures[item->parent].has_failed_child = item->parent != ROOT;
		}
	}
	/*
	 * Find the spare nodes, which are active and have no failure in their own zone, and total
	 * each zone. Children have higher indexes than their parent, and so are visited first.
	 */
	for (uint32_t i = (uint32_t)s->count - 1; i != ROOT; i--) {
		const struct item *item = &s->items[i];

		if (item->child != ROOT)
			expose_zone(s, i, exposures);
		else if (item->active_count > 0 && !has_failed[item->node])
			exposures[i].has_spare = !exposures[item->parent].has_failed_child;
	}
	expose_zone(s, ROOT, exposures);
	/* The first round reaches a node that has not failed before it has selected count nodes. */
	has_survivor = exposures[ROOT].has_spare && exposures[ROOT].failed_max < count;
	mem_free(exposures);
	return has_survivor;
}
