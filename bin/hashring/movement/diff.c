/*
 * Computes which replicas move when one ring replaces another.
 *
 * The module compares the old and the new nodes either key by key or arc by arc. An arc is a range
 * of the hash circle in which all keys have the same nodes. While the totals accumulate, a key
 * counts as 1, and an arc counts as its fraction of the circle. diff_finish converts the totals to
 * shares.
 *
 * A copy has a route: the node that supplies the data (from), the node that gains the replica (to),
 * and the node that gives it up (drop). index_in_other maps a node to its index in the other ring,
 * or to PAIRS_NONE.
 */
#include "bin/hashring/movement/diff.h"

#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"
#include "collections/map.h"
#include "os/log.h"
#include "bin/hashring/keys/input.h"
#include "bin/hashring/keys/keys.h"
#include "bin/hashring/movement/pairs.h"
#include "bin/hashring/placement/attainable.h"
#include "bin/hashring/placement/shares.h"

#include "base/banned.h"

/* One key or arc. */
struct placement {
	const uint32_t *old, *new; /* its nodes in each ring, owner first */
	double weight;
	uint64_t bytes;
	size_t key; /* index in the batch */
};

static const struct ring_node *node_of(const struct diff_side *s, uint32_t node)
{
	return &s->loaded->spec.nodes[node];
}

static bool is_same_zone(const struct ring_node *a, const struct ring_node *b)
{
	return a->zone == NULL || b->zone == NULL ? a->zone == b->zone
						  : strcmp(a->zone, b->zone) == 0;
}

static void side_init(struct diff_side *s, const struct loaded_ring *loaded)
{
	s->loaded = loaded;
	s->index_in_other = mem_resize(NULL, loaded->spec.node_count, sizeof(s->index_in_other[0]));
	s->is_unchanged = mem_zalloc(loaded->spec.node_count, sizeof(s->is_unchanged[0]));
	s->nodes = mem_resize(NULL, (size_t)INPUT_BATCH * ring_replicas(loaded->ring),
			      sizeof(s->nodes[0]));
}

static void side_release(struct diff_side *s)
{
	mem_free(s->index_in_other);
	mem_free(s->is_unchanged);
	mem_free(s->nodes);
}

/*
 * Match the nodes of the two rings by address. Record each node's index in the other ring, and
 * whether it is unchanged, which means that nothing about the node itself makes keys move.
 */
static void match_nodes(struct ring_diff *d)
{
	const struct ring_spec *old = &d->old.loaded->spec, *new = &d->new.loaded->spec;
	/* Per node, a checksum of the other attributes that affect placement, such as its name. */
	uint64_t *old_sums = pairs_placement_sums(old), *new_sums = pairs_placement_sums(new);
	bool zones_matter = ring_is_spread(d->new.loaded->ring);
	uint32_t count;
	struct node_pair *pairs = pairs_of(old, new, &count);

	for (uint32_t i = 0; i < count; i++) {
		uint32_t old_index = pairs[i].old, new_index = pairs[i].new;

		if (old_index != PAIRS_NONE)
			d->old.index_in_other[old_index] = new_index;
		if (new_index != PAIRS_NONE)
			d->new.index_in_other[new_index] = old_index;
		if (old_index == PAIRS_NONE || new_index == PAIRS_NONE)
			continue; /* the node was added or removed */
		/*
		 * The weight must be the same, and so must the zone if replicas are spread across
		 * zones. The checksums are compared only within one layout, because the attributes
		 * that they cover depend on the layout.
		 */
		d->old.is_unchanged[old_index] = d->new.is_unchanged[new_index] =
			shares_weight(old, old_index) == shares_weight(new, new_index) &&
			(old->layout != new->layout ||
			 old_sums[old_index] == new_sums[new_index]) &&
			(!zones_matter ||
			 is_same_zone(&old->nodes[old_index], &new->nodes[new_index]));
	}
	mem_free(pairs);
	mem_free(old_sums);
	mem_free(new_sums);
}

void diff_init(struct ring_diff *d, const struct loaded_ring *old, const struct loaded_ring *new)
{
	assert(ring_replicas(old->ring) == ring_replicas(new->ring));
	*d = (struct ring_diff){ .replicas = ring_replicas(old->ring) };
	moves_init(&d->moves);
	side_init(&d->old, old);
	side_init(&d->new, new);
	match_nodes(d);
}

void diff_release(struct ring_diff *d)
{
	moves_release(&d->moves);
	side_release(&d->old);
	side_release(&d->new);
}

void diff_listen(struct ring_diff *d, diff_copy_fn *fn, void *arg)
{
	d->listener = fn;
	d->listener_arg = arg;
}

/*
 * Store in `only` those of a key's nodes that are not among other_nodes, its nodes in the other
 * ring. Return their number.
 */
static uint32_t find_exclusive_nodes(const struct diff_side *s, const uint32_t *nodes,
				     const uint32_t *other_nodes, uint32_t replicas, uint32_t *only)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < replicas; i++)
		if (!ring_is_among(other_nodes, replicas, s->index_in_other[nodes[i]]))
			only[count++] = nodes[i];
	return count;
}

/*
 * Reorder dropped so that, for as many i as possible, dropped[i] is in the same zone as added[i].
 * These are the nodes that lose and gain a replica of one key.
 */
static void pair_by_zone(const struct ring_diff *d, const uint32_t *added, uint32_t *dropped,
			 uint32_t count)
{
	bool is_paired[LIMIT_RING_REPLICAS] = { false };

	for (uint32_t i = 0; i < count; i++)
		for (uint32_t k = 0; k < count && !is_paired[i]; k++) {
			uint32_t node = dropped[k];

			if (is_paired[k])
				continue; /* dropped[k] already matches added[k] */
			if (!is_same_zone(node_of(&d->old, node), node_of(&d->new, added[i])))
				continue;
			dropped[k] = dropped[i];
			dropped[i] = node;
			is_paired[i] = true;
		}
}

/* Return true if a node of the old ring is down in the new ring. */
static bool has_failed(const struct ring_diff *d, uint32_t old)
{
	uint32_t new_index = d->old.index_in_other[old];

	return new_index != PAIRS_NONE && node_of(&d->new, new_index)->state == RING_STATE_DOWN;
}

/* Return the first of a key's old nodes that has not failed, or PAIRS_NONE. */
static uint32_t find_survivor(const struct ring_diff *d, const uint32_t *old)
{
	for (uint32_t i = 0; i < d->replicas; i++)
		if (!has_failed(d, old[i]))
			return old[i];
	return PAIRS_NONE;
}

static void add_copy(struct ring_diff *d, const struct placement *p, const struct ring_route *route)
{
	struct ring_move *move = moves_of(&d->moves, route);

	move->share += p->weight;
	move->keys++;
	if (!num_add(move->bytes, p->bytes, &move->bytes))
		move->bytes = UINT64_MAX;
	if (d->listener != NULL)
		d->listener(d->listener_arg, p->key, route);
}

/*
 * Add one key or arc to the totals, and record a copy for each node that gains a replica of it.
 * p->old and p->new list its nodes in each ring, owner first.
 */
static void add_placement(struct ring_diff *d, const struct placement *p)
{
	uint32_t added[LIMIT_RING_REPLICAS], dropped[LIMIT_RING_REPLICAS], survivor;
	/* The added nodes hold a replica only in the new ring, the dropped only in the old. */
	uint32_t added_count = find_exclusive_nodes(&d->new, p->new, p->old, d->replicas, added);
	uint32_t dropped_count;

	if (d->new.index_in_other[p->new[0]] != p->old[0])
		d->totals.reowned += p->weight; /* the owner has changed */
	if (added_count == 0)
		return; /* the same nodes keep the replicas */
	dropped_count = find_exclusive_nodes(&d->old, p->old, p->new, d->replicas, dropped);
	assert(dropped_count == added_count);
	if (added_count > 1)
		pair_by_zone(d, added, dropped, added_count);
	/*
	 * A survivor is an old node that is not down in the new ring, and so can supply the data.
	 */
	survivor = find_survivor(d, p->old);
	d->totals.copied += p->weight;
	if (survivor == PAIRS_NONE)
		d->totals.stranded += p->weight; /* no node is left to copy from */
	for (uint32_t i = 0; i < added_count; i++) {
		struct ring_route route = { .from = dropped[i],
					    .to = added[i],
					    .drop = dropped[i] };

		/* Copy from the node that drops its replica, unless that node is down. */
		if (has_failed(d, route.drop) && survivor != PAIRS_NONE)
			route.from = survivor;
		add_copy(d, p, &route);
	}
}

void diff_add_keys(struct ring_diff *d, const struct span *keys, const uint64_t *bytes,
		   size_t count)
{
	assert(count <= INPUT_BATCH);
	ring_map(d->old.loaded->ring, keys, count, d->old.nodes);
	ring_map(d->new.loaded->ring, keys, count, d->new.nodes);
	d->totals.keys += count;
	for (size_t i = 0; i < count; i++) {
		struct placement p;

		if (d->replicas == 1 && d->new.index_in_other[d->new.nodes[i]] == d->old.nodes[i])
			continue; /* the key stays on its node, which is the most common case */
		p = (struct placement){ .old = &d->old.nodes[i * d->replicas],
					.new = &d->new.nodes[i * d->replicas],
					.weight = 1,
					.bytes = bytes != NULL ? bytes[i] : 0,
					.key = i };
		add_placement(d, &p);
	}
}

static void add_arc(void *arg, const uint32_t *old, const uint32_t *new, double share)
{
	struct placement p = { .old = old, .new = new, .weight = share };

	add_placement(arg, &p);
}

static void add_random_keys(void *arg, const struct span *keys, size_t count)
{
	diff_add_keys(arg, keys, NULL, count);
}

/*
 * Return true if every key has a replica in a zone without failed nodes. The old ring must spread
 * its replicas with ring_spread, over as many zones as possible.
 */
static bool has_intact_zone(const struct ring_diff *d)
{
	struct map active_zones, damaged_zones;
	bool is_intact;

	map_init(&active_zones, 0);
	map_init(&damaged_zones, 0);
	for (uint32_t i = 0; i < d->old.loaded->spec.node_count; i++) {
		struct span zone;

		if (!loaded_ring_is_active(d->old.loaded, i))
			continue; /* it holds no replica, and may lack a zone */
		zone = span_str(node_of(&d->old, i)->zone);
		(void)map_add(&active_zones, zone, 0); /* the map ignores a repeated zone */
		if (has_failed(d, i))
			(void)map_add(&damaged_zones, zone, 0);
	}
	/* A key's replicas cover min(replicas, active zones) zones, so one must be undamaged. */
	is_intact = damaged_zones.count < d->replicas && damaged_zones.count < active_zones.count;
	map_release(&active_zones);
	map_release(&damaged_zones);
	return is_intact;
}

/* Return true if the old ring, which has layout tree, gives every key a surviving node. */
static bool has_survivor_in_tree(const struct ring_diff *d)
{
	const struct loaded_ring *old = d->old.loaded;
	bool *failures = mem_zalloc(old->spec.node_count, sizeof(failures[0]));
	bool has_survivor;

	for (uint32_t i = 0; i < old->spec.node_count; i++)
		failures[i] = has_failed(d, i);
	has_survivor = ring_tree_must_have_survivor(old->ring, failures);
	mem_free(failures);
	return has_survivor;
}

/* Return true if the failed nodes are too few, or in too few zones, to hold a key's replicas. */
static bool must_have_survivor(const struct ring_diff *d)
{
	const struct loaded_ring *old = d->old.loaded;
	uint32_t failed_count = 0;

	for (uint32_t i = 0; i < old->spec.node_count; i++)
		if (loaded_ring_is_active(old, i) && has_failed(d, i))
			failed_count++;
	if (failed_count < d->replicas)
		return true;
	if (old->spec.layout == RING_LAYOUT_TREE)
		return has_survivor_in_tree(d);
	return ring_is_spread(old->ring) && has_intact_zone(d);
}

void diff_add_all(struct ring_diff *d)
{
	const struct ring *old = d->old.loaded->ring, *new = d->new.loaded->ring;

	assert(d->listener == NULL);
	/* Compare the rings arc by arc. If their layouts do not allow that, sample random keys. */
	if (ring_compare(old, new, add_arc, d) < 0) {
		d->totals.is_estimate = true;
		keys_draw(add_random_keys, d);
		d->totals.may_miss_loss = !must_have_survivor(d);
	} else if (d->moves.count == 0) {
		return; /* every arc keeps its nodes, so no key can move, whatever its hash is */
	}
	d->totals.estimate_problem = ring_estimate_problem(old);
	if (d->totals.estimate_problem == NULL)
		d->totals.estimate_problem = ring_estimate_problem(new);
}

/*
 * Return the share of all replicas that would move if both rings were as even as possible: the sum
 * of what each node of the new ring gains.
 */
static double ideal_share(const struct ring_diff *d)
{
	double *old = attainable_shares(d->old.loaded), *new = attainable_shares(d->new.loaded);
	double sum = 0;

	for (uint32_t i = 0; i < d->new.loaded->spec.node_count; i++) {
		uint32_t before = d->new.index_in_other[i];
		double gain = new[i] - (before == PAIRS_NONE ? 0 : old[before]);

		sum += gain > 0 ? gain : 0;
	}
	mem_free(old);
	mem_free(new);
	return sum;
}

void diff_finish(struct ring_diff *d)
{
	struct diff_totals *totals = &d->totals;
	/* If no keys were counted, arcs were, and their fractions of the circle add up to 1. */
	double total_weight = totals->keys > 0 ? (double)totals->keys : 1;

	moves_sort(&d->moves);
	for (size_t i = 0; i < d->moves.count; i++) {
		struct ring_move *move = &d->moves.items[i];

		move->share /= total_weight * d->replicas;
		totals->moved += move->share;
		if (diff_is_needless(d, &move->route))
			totals->needless += move->share; /* between two unchanged nodes */
		if (!num_add(totals->bytes, move->bytes, &totals->bytes))
			totals->bytes = UINT64_MAX; /* saturate on overflow */
	}
	/* Turn the sums into fractions of all keys. */
	totals->copied /= total_weight;
	totals->reowned /= total_weight;
	totals->stranded /= total_weight;
	totals->ideal = ideal_share(d);
}

void diff_warn_if_unreliable(const struct diff_totals *totals)
{
	if (totals->estimate_problem == NULL)
		return;
	log_warning_hint(LOG_TEXT("the estimate is unreliable: %s", totals->estimate_problem),
			 "list your keys in a file, one per line, and run hashring plan --keys OLD "
			 "NEW <KEYS with the same -l, -R and --spread");
}

bool diff_is_needless(const struct ring_diff *d, const struct ring_route *route)
{
	return d->old.is_unchanged[route->drop] && d->new.is_unchanged[route->to];
}
