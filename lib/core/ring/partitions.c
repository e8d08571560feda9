/*
 * Assigns equal partitions of the hash space to nodes, for the "balanced" layout.
 *
 * The nodes compete in a simulated race. Each node claims all partitions, one at a time, in its own
 * pseudorandom order. The first node to claim a partition owns it, and the next nodes hold its
 * replicas. A node's claim times depend only on that node, so adding or removing a node moves only
 * the partitions that it gains or loses.
 *
 * If claim times were exponentially distributed with the node's weight as the rate, each node would
 * win in proportion to its weight (as in core/ring/straws). Here, a node makes its k-th claim at
 * the expected time of the k-th smallest of such random draws. This halves the variance of the
 * nodes' shares. Among 100 equal nodes, the busiest exceeds its fair share by about 4 percent.
 */
#include "core/ring/partitions.h"

#include "base/assert.h"
#include "base/mem.h"
#include "base/splitmix.h"
#include "codec/hash/xxh.h"
#include "core/ring/points.h"

#include "base/banned.h"

enum {
	NODE_BITS = 16,
	HALF_BITS = PARTITION_BITS / 2,
	ASKED_MAX = 4 * PARTITIONS /* below this much remaining work, use ask_all */
};

static_assert(LIMIT_RING_NODES <= 1 << NODE_BITS, "a claim has its node in the lower bits");

#define UNCLAIMED UINT64_MAX

/* An invertible pseudorandom permutation of the partitions. */
struct order {
	uint32_t masks[2], factors[2], inverses[2];
};

static struct order draw_order(uint64_t seed)
{
	struct order o;

	for (unsigned i = 0; i < 2; i++) {
		uint32_t factor = (uint32_t)splitmix_next(&seed) | 1, inverse = factor;

		/* Newton's iteration: each step doubles the number of correct bits, initially 3. */
		for (unsigned bits = 3; bits < PARTITION_BITS; bits *= 2)
			inverse *= 2 - factor * inverse;
		o.factors[i] = factor;
		o.inverses[i] = inverse;
		o.masks[i] = (uint32_t)splitmix_next(&seed) % PARTITIONS;
	}
	return o;
}

static uint32_t partition_of(const struct order *o, uint32_t rank)
{
	uint32_t x = rank ^ o->masks[0];

	for (unsigned i = 0; i < 2; i++) {
		x = x * o->factors[i] % PARTITIONS;
		x ^= x >> HALF_BITS;
	}
	return x ^ o->masks[1];
}

static uint32_t rank_of(const struct order *o, uint32_t partition)
{
	uint32_t x = partition ^ o->masks[1];

	for (unsigned i = 2; i-- > 0;) {
		x ^= x >> HALF_BITS;
		x = x * o->inverses[i] % PARTITIONS;
	}
	return x ^ o->masks[0];
}

struct claimant {
	struct order order;
	double pace; /* reciprocal of the weight */
	uint32_t made; /* number of claims made so far */
	uint32_t node;
};

/* The state of a partition assignment in progress. */
struct allocation {
	struct claimant *claimants; /* sorted by label, which breaks ties */
	uint32_t count, replicas;
	double *moments; /* claim time of each rank, for weight 1 */
	uint64_t *claims; /* rows of `replicas` claims, earliest first; usually one per partition */
};

/* Encode a claim, with its time in the high bits and the claimant in the low bits. */
static uint64_t claim_of(const struct allocation *a, uint32_t claimant, uint32_t rank)
{
	double moment = a->moments[rank] * a->claimants[claimant].pace;

	return (uint64_t)(moment * 0x1p44) << NODE_BITS | claimant;
}

/*
 * Insert a claim into a sorted row, keeping the earliest. Return true if the row was not yet full.
 */
static bool add_claim(const struct allocation *a, size_t row, uint64_t claim)
{
	uint64_t *claims = &a->claims[row * a->replicas];
	bool had_room = claims[a->replicas - 1] == UNCLAIMED;

	/* Avoid branches, because these comparisons are unpredictable. */
	for (uint32_t i = 0; i < a->replicas; i++) {
		uint64_t was = claims[i];

		claims[i] = claim < was ? claim : was;
		claim = claim < was ? was : claim;
	}
	return had_room;
}

/* Make all claims earlier than end. Return how many went into rows that were not yet full. */
static size_t claim_until(const struct allocation *a, double end)
{
	size_t added = 0;

	for (uint32_t i = 0; i < a->count; i++) {
		struct claimant *c = &a->claimants[i];

		for (; c->made < PARTITIONS && a->moments[c->made] * c->pace < end; c->made++)
			added += add_claim(a, partition_of(&c->order, c->made),
					   claim_of(a, i, c->made));
	}
	return added;
}

/* Fill an empty row by computing every node's claim on the partition. */
static void ask_all(const struct allocation *a, size_t row, uint32_t partition)
{
	for (uint32_t i = 0; i < a->count; i++)
		(void)add_claim(a, row, claim_of(a, i, rank_of(&a->claimants[i].order, partition)));
}

/* Recompute the rows that are not full yet. */
static void fill(const struct allocation *a)
{
	for (uint32_t p = 0; p < PARTITIONS; p++) {
		uint64_t *claims = &a->claims[(size_t)p * a->replicas];

		if (claims[a->replicas - 1] != UNCLAIMED)
			continue;
		for (uint32_t i = 0; i < a->replicas; i++)
			claims[i] = UNCLAIMED;
		ask_all(a, p, p);
	}
}

static struct allocation allocation_start(const struct ring_spec *spec, const bool *takes_keys,
					  size_t rows, uint32_t replicas)
{
	struct allocation a = { .replicas = replicas };
	uint32_t *by_label = points_node_order(spec);
	double sum = 0;

	a.claimants = mem_zalloc(spec->node_count, sizeof(a.claimants[0]));
	for (uint32_t i = 0; i < spec->node_count; i++) {
		const struct ring_node *n = &spec->nodes[by_label[i]];

		if (takes_keys[by_label[i]])
			a.claimants[a.count++] = (struct claimant){
				.order = draw_order(xxh64(span_str(n->label), spec->seed)),
				.pace = 1.0 / n->weight,
				.node = by_label[i],
			};
	}
	mem_free(by_label);
	a.moments = mem_alloc_table(PARTITIONS, sizeof(a.moments[0]));
	for (size_t i = 0; i < PARTITIONS; i++)
		a.moments[i] = sum += 1.0 / (double)(PARTITIONS - i);
	a.claims = mem_alloc_table(rows * replicas, sizeof(a.claims[0]));
	for (size_t i = 0; i < rows * replicas; i++)
		a.claims[i] = UNCLAIMED;
	return a;
}

static void allocation_release(struct allocation *a)
{
	mem_free(a->claimants);
	mem_free(a->moments);
	mem_free(a->claims);
}

uint32_t *partitions_new(const struct ring_spec *spec, const bool *takes_keys, uint32_t replicas)
{
	struct allocation a = allocation_start(spec, takes_keys, PARTITIONS, replicas);
	size_t size = (size_t)PARTITIONS * replicas, missing = size;
	uint32_t *owners = mem_alloc_table(size, sizeof(*owners));
	double weights = 0;

	for (uint32_t i = 0; i < a.count; i++)
		weights += 1 / a.claimants[i].pace;
	/* A row is final once it is full and all claims up to some time have been made. */
	for (double end = 1 / weights; missing * a.count > (size_t)ASKED_MAX; end *= 1.2)
		missing -= claim_until(&a, end);
	fill(&a);
	for (size_t i = 0; i < size; i++)
		owners[i] = a.claimants[a.claims[i] % (1 << NODE_BITS)].node;
	allocation_release(&a);
	return owners;
}

void partitions_search(const struct ring_spec *spec, const bool *takes_keys, uint32_t replicas,
		       uint32_t partition, uint32_t *nodes)
{
	struct allocation a = allocation_start(spec, takes_keys, 1, replicas);

	ask_all(&a, 0, partition);
	for (uint32_t i = 0; i < replicas; i++)
		nodes[i] = a.claimants[a.claims[i] % (1 << NODE_BITS)].node;
	allocation_release(&a);
}

/*
 * Select the claimant with the earliest claim among those in the least used zones, and consume its
 * claim. uses counts the replicas per zone.
 */
static uint32_t find_beside(const struct allocation *a, uint64_t *claims, const uint32_t *zones,
			    uint32_t *uses)
{
	uint32_t fewest = UINT32_MAX, best = 0;

	for (uint32_t i = 0; i < a->count; i++) {
		uint32_t used = uses[zones[i]];

		if (claims[i] == UNCLAIMED || used > fewest ||
		    (used == fewest && claims[i] > claims[best]))
			continue;
		fewest = used;
		best = i;
	}
	claims[best] = UNCLAIMED;
	uses[zones[best]]++;
	return best;
}

uint32_t *partitions_spread(const struct ring_spec *spec, const bool *takes_keys, uint32_t replicas,
			    const uint32_t *zones)
{
	struct allocation a = allocation_start(spec, takes_keys, 0, 1);
	uint32_t *owners = mem_resize(NULL, (size_t)PARTITIONS * replicas, sizeof(*owners));
	uint64_t *claims = mem_resize(NULL, a.count, sizeof(*claims));
	uint32_t *own_zones = mem_resize(NULL, a.count, sizeof(*own_zones)); /* per claimant */
	/* Per zone; zones never outnumber nodes. */
	uint32_t *uses = mem_zalloc(spec->node_count, sizeof(*uses));

	for (uint32_t i = 0; i < a.count; i++)
		own_zones[i] = zones[a.claimants[i].node];
	for (uint32_t p = 0; p < PARTITIONS; p++) {
		uint32_t *nodes = &owners[(size_t)p * replicas];

		for (uint32_t i = 0; i < a.count; i++)
			claims[i] = claim_of(&a, i, rank_of(&a.claimants[i].order, p));
		for (uint32_t found = 0; found < replicas; found++)
			nodes[found] = a.claimants[find_beside(&a, claims, own_zones, uses)].node;
		for (uint32_t found = 0; found < replicas; found++)
			uses[zones[nodes[found]]] = 0;
	}
	mem_free(claims);
	mem_free(own_zones);
	mem_free(uses);
	allocation_release(&a);
	return owners;
}
