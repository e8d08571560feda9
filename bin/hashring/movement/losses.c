/*
 * Predicts the loads after the failure of each single node, by summing how much of the data each
 * node would pass to each other node.
 */
#include "bin/hashring/movement/losses.h"

#include <math.h>

#include "base/limit.h"
#include "base/mem.h"
#include "base/num.h"
#include "bin/hashring/keys/input.h"
#include "bin/hashring/keys/keys.h"
#include "bin/hashring/movement/moves.h"
#include "bin/hashring/placement/shares.h"

#include "base/banned.h"

struct losses {
	const struct ring *ring;
	const uint32_t *zone_of; /* NULL unless the replicas are spread */
	struct ring *order; /* lists the candidates of each key */
	uint32_t node_count, replicas, candidate_count;
	double total, *held; /* the amount of all replicas, and of those on each node */
	struct moves inherited; /* the amount that goes to an heir if a node fails */
	bool *lacks_heir; /* for each node: one of its replicas has no heir among the candidates */
	uint32_t *nodes, *candidates; /* lookup results for one batch */
};

struct losses *losses_new(const struct loaded_ring *loaded, const struct zones *zones)
{
	const uint32_t replicas = ring_replicas(loaded->ring);
	const bool is_spread = ring_is_spread(loaded->ring);
	uint32_t active = 0, count;
	struct losses *l;
	struct ring *order;

	for (uint32_t i = 0; i < loaded->spec.node_count; i++)
		active += loaded_ring_is_active(loaded, i);
	count = (uint32_t)num_min(is_spread ? active : replicas + 1, LIMIT_RING_REPLICAS);
	order = count > replicas ? loaded_ring_failover_order(loaded, count) : NULL;
	if (order == NULL)
		return NULL;
	l = mem_zalloc(1, sizeof(*l));
	*l = (struct losses){
		.ring = loaded->ring,
		.zone_of = is_spread ? zones->of : NULL,
		.order = order,
		.node_count = loaded->spec.node_count,
		.replicas = replicas,
		.candidate_count = count,
	};
	l->held = mem_zalloc(l->node_count, sizeof(l->held[0]));
	l->lacks_heir = mem_zalloc(l->node_count, sizeof(l->lacks_heir[0]));
	l->nodes = mem_zalloc((size_t)INPUT_BATCH * replicas, sizeof(l->nodes[0]));
	l->candidates = mem_zalloc((size_t)INPUT_BATCH * count, sizeof(l->candidates[0]));
	moves_init(&l->inherited);
	return l;
}

void losses_free(struct losses *l)
{
	if (l == NULL)
		return;
	moves_release(&l->inherited);
	ring_free(l->order);
	mem_free(l->held);
	mem_free(l->lacks_heir);
	mem_free(l->nodes);
	mem_free(l->candidates);
	mem_free(l);
}

/* Return true if candidate can replace nodes[failed] among the replicas of a key. */
static bool can_inherit(const struct losses *l, const uint32_t *nodes, uint32_t failed,
			uint32_t candidate)
{
	for (uint32_t i = 0; i < l->replicas; i++) {
		if (nodes[i] == candidate)
			return false;
		if (l->zone_of == NULL || i == failed)
			continue;
		if (l->zone_of[nodes[i]] == l->zone_of[candidate])
			return false;
	}
	return true;
}

/* Return true if two replicas share a zone, because there are too few zones. */
static bool is_crowded(const struct losses *l, const uint32_t *nodes)
{
	for (uint32_t i = 0; l->zone_of != NULL && i < l->replicas; i++)
		for (uint32_t k = 0; k < i; k++)
			if (l->zone_of[nodes[i]] == l->zone_of[nodes[k]])
				return true;
	return false;
}

/* Add an amount of keys that have these replicas and these candidates. */
static void add_amount(void *arg, const uint32_t *nodes, const uint32_t *candidates, double amount)
{
	struct losses *l = arg;
	const uint32_t usable = is_crowded(l, nodes) ? 0 : l->candidate_count;

	for (uint32_t i = 0; i < l->replicas; i++) {
		struct ring_route route = { .from = nodes[i] };
		uint32_t k = 0;

		l->held[nodes[i]] += amount;
		l->total += amount;
		while (k < usable && !can_inherit(l, nodes, i, candidates[k]))
			k++;
		if (k == usable) {
			l->lacks_heir[nodes[i]] = true;
			continue;
		}
		route.to = candidates[k];
		moves_of(&l->inherited, &route)->share += amount;
	}
}

void losses_add_keys(struct losses *l, const struct span *keys, size_t count)
{
	ring_map(l->ring, keys, count, l->nodes);
	ring_map(l->order, keys, count, l->candidates);
	for (size_t i = 0; i < count; i++)
		add_amount(l, &l->nodes[i * l->replicas], &l->candidates[i * l->candidate_count],
			   1);
}

static void on_keys(void *arg, const struct span *keys, size_t count)
{
	losses_add_keys(arg, keys, count);
}

void losses_add_all(struct losses *l)
{
	if (ring_compare(l->ring, l->order, add_amount, l) < 0)
		keys_draw(on_keys, l);
}

double *losses_highest_loads(const struct losses *l, const double *wanted)
{
	double *highest = mem_zalloc(l->node_count, sizeof(highest[0]));
	double first = 0, second = 0; /* the two highest loads before a failure */
	uint32_t busiest = 0;

	for (uint32_t i = 0; i < l->node_count; i++) {
		const double load = shares_load(l->held[i] / l->total, wanted[i]);

		second = fmax(second, fmin(first, load));
		busiest = load > first ? i : busiest;
		first = fmax(first, load);
	}
	for (uint32_t i = 0; i < l->node_count; i++)
		highest[i] = i == busiest ? second : first;
	for (size_t i = 0; i < l->inherited.count; i++) {
		const struct ring_move *m = &l->inherited.items[i];
		const double share = (l->held[m->route.to] + m->share) / l->total;

		highest[m->route.from] =
			fmax(highest[m->route.from], shares_load(share, wanted[m->route.to]));
	}
	for (uint32_t i = 0; i < l->node_count; i++)
		if (l->lacks_heir[i])
			highest[i] = (double)NAN;
	return highest;
}
