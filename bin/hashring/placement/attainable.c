/*
 * Computes each node's share of the data in the best possible placement of replicas: the one that
 * follows the nodes' weights as closely as the limits on replicas per node and per zone allow.
 *
 * The algorithm is water-filling, first among the zones and then among the nodes of each zone.
 * Every zone or node gets its weight times a common factor, called the level, unless that would
 * violate its limit. Bisection finds the level at which all replicas are placed. Amounts are
 * measured in replicas per key.
 */
#include "bin/hashring/placement/attainable.h"

#include <math.h>

#include "base/mem.h"
#include "bin/hashring/placement/shares.h"
#include "bin/hashring/placement/zones.h"

#include "base/banned.h"

enum {
	BISECTIONS = 100 /* enough for full precision with the most unequal weights */
};

/* The active nodes of a zone, or one node that no zone restricts. */
struct zone_group {
	double *weights; /* fair share of each node */
	double weight; /* their sum */
	uint32_t count;
	uint32_t least, most; /* limits on the group's replicas of any key */
	double level;
};

static double nodes_amount(const struct zone_group *g, double level)
{
	double sum = 0;

	for (uint32_t i = 0; i < g->count; i++)
		sum += fmin(1, level * g->weights[i]);
	return sum;
}

static double group_amount(const struct zone_group *g, double level)
{
	return fmin(g->most, fmax(g->least, level * g->weight));
}

typedef double amount_fn(const struct zone_group *g, double level);

/* Return the lowest level, at most high, at which the groups together hold target. */
static double find_level(const struct zone_group *groups, uint32_t count, amount_fn *amount,
			 double target, double high)
{
	double low = 0;

	for (unsigned step = 0; step < BISECTIONS; step++) {
		double middle = (low + high) / 2, sum = 0;

		for (uint32_t i = 0; i < count; i++)
			sum += amount(&groups[i], middle);
		if (sum < target)
			low = middle;
		else
			high = middle;
	}
	return high;
}

/*
 * Set the least and the most replicas of one key that each group holds. Replicas are placed in
 * rounds of one per group that has a node left. Only the last round may skip such a group.
 */
static void set_limits(struct zone_group *groups, uint32_t count, uint32_t replicas)
{
	for (uint32_t round = 0, placed = 0; round < replicas && placed < replicas; round++) {
		/* Each group that has more than `round` nodes can supply one more replica. */
		for (uint32_t i = 0; i < count; i++) {
			placed += groups[i].count > round;
			groups[i].most += groups[i].count > round;
		}
		/* If the round fits completely, every key has these replicas. */
		for (uint32_t i = 0; i < count && placed <= replicas; i++)
			groups[i].least = groups[i].most;
	}
}

/* Store the index of each node's group in group_of, and return the number of groups. */
static uint32_t assign_groups(const struct loaded_ring *loaded, uint32_t *group_of)
{
	bool is_spread = ring_is_spread(loaded->ring);
	struct zones zones;
	uint32_t count;

	zones_init(&zones, &loaded->spec);
	count = zones.count;
	for (uint32_t i = 0; i < loaded->spec.node_count; i++)
		group_of[i] = is_spread && zones.of[i] != ZONES_NONE ? zones.of[i] : count++;
	zones_release(&zones);
	return count;
}

double *attainable_shares(const struct loaded_ring *loaded)
{
	uint32_t node_count = loaded->spec.node_count, replicas = ring_replicas(loaded->ring);
	double *shares = shares_wanted(&loaded->spec); /* initially the fair shares */
	double level_max = 0; /* at this level, every node holds a replica of every key */
	double group_level;
	struct zone_group *groups;
	uint32_t *group_of, group_count;

	if (replicas == 1)
		return shares;
	/* A group is a zone if replicas are spread across zones, and otherwise a single node. */
	group_of = mem_zalloc(node_count, sizeof(*group_of));
	group_count = assign_groups(loaded, group_of);
	groups = mem_zalloc(group_count, sizeof(*groups));
	for (uint32_t i = 0; i < node_count; i++) {
		struct zone_group *g = &groups[group_of[i]];

		if (shares[i] <= 0 || !loaded_ring_is_active(loaded, i)) {
			shares[i] = 0;
			continue;
		}
		g->weights = mem_resize(g->weights, (size_t)g->count + 1, sizeof(g->weights[0]));
		g->weights[g->count++] = shares[i];
		g->weight += shares[i];
		level_max = fmax(level_max, 1 / shares[i]);
	}
	/* Divide the replicas among the groups, and then each group's amount among its nodes. */
	set_limits(groups, group_count, replicas);
	group_level = find_level(groups, group_count, group_amount, replicas, level_max);
	for (struct zone_group *g = groups; g < groups + group_count; g++) {
		g->level = find_level(g, 1, nodes_amount, group_amount(g, group_level), level_max);
		mem_free(g->weights);
	}
	/*
	 * A node holds at most one replica per key. Convert that amount to a share of all replicas.
	 */
	for (uint32_t i = 0; i < node_count; i++)
		shares[i] = fmin(1, groups[group_of[i]].level * shares[i]) / replicas;
	mem_free(groups);
	mem_free(group_of);
	return shares;
}
