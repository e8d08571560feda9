/*
 * Tests for spreading replicas across zones, against the definition: in the key's node order, take
 * the first node of each zone, then the second of each, and so on.
 */
#include "core/ring/ring.h"

#include <errno.h>

#include "base/buf.h"
#include "unit/rings.h"
#include "unit/unit.h"

enum {
	NODES = 7,
	ZONES = 3,
	KEYS = 3000
};

/* Node d is down, and zone 2 has only one node. */
static const char nodes_up[] = "node a weight=3\nnode b\nnode c weight=2\n"
			       "node d state=down\nnode e\nnode f weight=2\nnode g\n";
static const uint32_t zones[NODES] = { 0, 0, 1, 1, 1, 0, 2 };

static struct ring *ring_in(const char *layout, const char *nodes, uint32_t replicas)
{
	char file[300];

	(void)snprintf(file, sizeof(file), "hashring 1\nlayout %s\n%s", layout, nodes);
	return rings_parse(file, RING_LAYOUT_RING, replicas);
}

static struct ring *spread_in(const char *layout, const char *nodes, uint32_t replicas)
{
	struct ring_spec spec;
	struct ring *ring;
	char file[300];

	(void)snprintf(file, sizeof(file), "hashring 1\nlayout %s\n%s", layout, nodes);
	spec = rings_spec(file, RING_LAYOUT_RING);
	ring = rings_ring(&spec, replicas);
	assert_int_equal(ring_spread(ring, &spec, zones, ZONES), 0);
	ring_spec_release(&spec);
	return ring;
}

/*
 * Compute the expected replicas: order the zones by their first node, then take their nodes
 * round-robin.
 */
static void choose(const uint32_t *order, uint32_t count, uint32_t replicas, uint32_t *chosen)
{
	uint32_t zone_order[ZONES], zone_count = 0, found = 0;

	for (uint32_t i = 0; i < count; i++) {
		uint32_t z = 0;

		while (z < zone_count && zone_order[z] != zones[order[i]])
			z++;
		if (z == zone_count)
			zone_order[zone_count++] = zones[order[i]];
	}
	for (uint32_t round = 0; found < replicas; round++)
		for (uint32_t z = 0; z < zone_count && found < replicas; z++) {
			uint32_t passed = 0;

			for (uint32_t i = 0; i < count; i++)
				if (zones[order[i]] == zone_order[z] && passed++ == round)
					chosen[found++] = order[i];
		}
}

static void expect_spread(const char *layout, uint32_t replicas)
{
	struct ring *all = ring_in(layout, nodes_up, NODES - 1);
	struct ring *spread = spread_in(layout, nodes_up, replicas);
	struct rings_keys keys = rings_keys_make(KEYS);
	uint32_t *orders = rings_map(all, &keys, NODES - 1), *nodes;

	nodes = rings_map(spread, &keys, replicas);
	for (size_t k = 0; k < KEYS; k++) {
		uint32_t wanted[NODES];

		choose(&orders[k * (NODES - 1)], NODES - 1, replicas, wanted);
		assert_memory_equal(&nodes[k * replicas], wanted, replicas * sizeof(wanted[0]));
	}
	free(orders);
	free(nodes);
	rings_keys_release(&keys);
	ring_free(all);
	ring_free(spread);
}

static void test_ring_spread__no_zone_repeats_while_there_are_others(void **state)
{
	static const char *const layouts[] = { "ring", "ketama", "nginx-consistent", "haproxy",
					       "envoy" };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(layouts); i++)
		for (uint32_t replicas = 1; replicas < NODES; replicas++)
			expect_spread(layouts[i], replicas);
	/* Beyond one replica per zone, these layouts use their own order. */
	expect_spread("balanced", ZONES);
	expect_spread("rendezvous", ZONES);
}

static void test_ring_spread__extra_replicas_are_spread_evenly_across_zones(void **state)
{
	static const char *const layouts[] = { "ring", "balanced", "rendezvous" };
	struct rings_keys keys = rings_keys_make(KEYS);

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(layouts); i++) {
		struct ring *ring = spread_in(layouts[i], nodes_up, 5);
		uint32_t *nodes = rings_map(ring, &keys, 5);

		for (size_t k = 0; k < KEYS; k++) {
			uint32_t counts[ZONES] = { 0 }, seen = 0;

			for (size_t j = 5 * k; j < 5 * k + 5; j++) {
				counts[zones[nodes[j]]]++;
				seen |= 1U << nodes[j];
			}
			assert_int_equal(__builtin_popcount(seen), 5);
			assert_int_equal(counts[0], 2);
			assert_int_equal(counts[1], 2);
			assert_int_equal(counts[2], 1);
		}
		free(nodes);
		ring_free(ring);
	}
	rings_keys_release(&keys);
}

static void expect_few_changes(const char *layout)
{
	struct ring *with = spread_in(layout, nodes_up, 2), *without;
	struct rings_keys keys = rings_keys_make(KEYS);
	uint32_t *before, *after;
	size_t changed = 0;

	without = spread_in(layout,
			    "node a weight=3\nnode b state=down\n"
			    "node c weight=2\nnode d state=down\nnode e\nnode f weight=2\nnode g\n",
			    2);
	before = rings_map(with, &keys, 2);
	after = rings_map(without, &keys, 2);
	for (size_t i = 0; i < 2 * KEYS; i += 2) {
		bool had_it = before[i] == 1 || before[i + 1] == 1;

		changed += had_it;
		assert_true(had_it || (before[i] == after[i] && before[i + 1] == after[i + 1]));
	}
	assert_true(changed > 0);
	free(before);
	free(after);
	rings_keys_release(&keys);
	ring_free(with);
	ring_free(without);
}

static void test_ring_spread__a_removed_node_changes_only_the_keys_that_had_it(void **state)
{
	(void)state;
	expect_few_changes("ring");
	expect_few_changes("balanced");
	expect_few_changes("rendezvous");
}

static void test_ring_spread__an_unsupported_layout_returns_enotsup(void **state)
{
	struct ring_spec spec = rings_spec("a\nb\n", RING_LAYOUT_JUMP);
	struct ring *ring = rings_ring(&spec, 2);

	(void)state;
	assert_int_equal(ring_spread(ring, &spec, zones, ZONES), -ENOTSUP);
	ring_spec_release(&spec);
	ring_free(ring);
}

/* The arcs that the ring reports agree with its lookups. */
static void test_ring_spread__arcs_agree_with_lookups(void **state)
{
	struct ring *ring = ring_in("nginx-consistent", nodes_up, 1);
	struct rings_keys keys = rings_keys_make(KEYS);
	uint32_t *nodes = rings_map(ring, &keys, 1);

	(void)state;
	for (size_t k = 0; k < KEYS; k++) {
		uint64_t hash = ring_hash_key(ring, keys.spans[k]);
		size_t i = 0;
		uint32_t node;

		while (i < ring_arc_count(ring) && ring_arc_end(ring, i, &node) < hash)
			i++;
		(void)ring_arc_end(ring, i == ring_arc_count(ring) ? 0 : i, &node);
		assert_int_equal(node, nodes[k]);
	}
	free(nodes);
	rings_keys_release(&keys);
	ring_free(ring);
}

enum {
	TREE_NODES = 12,
	TREE_KEYS = 300
};

/* Build a tree with zones of up to three levels. Its first NODES nodes are active. */
static struct ring *random_tree(uint64_t *seed, uint32_t replicas)
{
	struct buf file = BUF_INIT(4096);
	struct ring *ring;

	buf_add_str(&file, "hashring 1\nlayout tree\n");
	for (size_t i = 0; i < TREE_NODES; i++) {
		size_t depth = unit_below(seed, 2) == 0 ? 3 : unit_below(seed, 3);

		buf_addf(&file, "node n%zu", i);
		for (size_t level = 0; level < depth; level++)
			buf_addf(&file, "%s%zu", level == 0 ? " zone=z" : "/z",
				 unit_below(seed, 2));
		if (i >= NODES && unit_below(seed, 3) == 0)
			buf_add_str(&file, " state=down");
		buf_add_char(&file, '\n');
	}
	ring = rings_parse(file.data, RING_LAYOUT_RING, replicas);
	buf_release(&file);
	return ring;
}

/* Try every set of failed nodes. A set is a mask with one bit for each node. */
static void expect_promises_kept(const struct ring *ring, const struct rings_keys *keys)
{
	uint32_t replicas = ring_replicas(ring), *nodes = rings_map(ring, keys, replicas);
	uint32_t holders[TREE_KEYS] = { 0 };

	for (size_t i = 0; i < TREE_KEYS * replicas; i++)
		holders[i / replicas] |= 1U << nodes[i];
	for (uint32_t failed = 0; failed < 1U << TREE_NODES; failed++) {
		bool has_failed[TREE_NODES], is_lost = false;

		for (size_t i = 0; i < TREE_NODES; i++)
			has_failed[i] = (failed & 1U << i) != 0;
		if (!ring_tree_must_have_survivor(ring, has_failed))
			continue;
		for (size_t k = 0; k < TREE_KEYS; k++)
			is_lost |= (holders[k] & ~failed) == 0;
		assert_false(is_lost);
	}
	free(nodes);
}

static void test_ring_spread__a_tree_never_promises_a_survivor_for_a_lost_key(void **state)
{
	struct rings_keys keys = rings_keys_make(TREE_KEYS);
	uint64_t seed = unit_seed(1);

	(void)state;
	for (uint32_t round = 0; round < 70; round++) {
		struct ring *ring = random_tree(&seed, 1 + round % NODES);

		expect_promises_kept(ring, &keys);
		ring_free(ring);
	}
	rings_keys_release(&keys);
}
