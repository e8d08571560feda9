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
	DIRECT_CLAIMS_MAX = 4 * PARTITIONS /* below this much remaining work, use ask_all */
};

static_assert(LIMIT_RING_NODES <= 1 << NODE_BITS, "a claim has its node in the lower bits");

#define UNCLAIMED UINT64_MAX

/* An invertible pseudorandom permutation of the partitions. */
struct order {
	uint32_t masks[2], factors[2], inverses[2];
};

/*
 * Derive a node's pseudorandom permutation of the partitions from seed. The permutation consists of
 * two XOR masks and two multiplications modulo PARTITIONS, a power of two. Each factor is odd, so
 * it has a multiplicative inverse, with which rank_of reverses the permutation.
 */
static struct order draw_order(uint64_t seed)
{
	struct order o;

	for (unsigned i = 0; i < 2; i++) {
		uint32_t factor = (uint32_t)splitmix_next(&seed) | 1, inverse = factor;

		/*
		 * Find the inverse by Newton's iteration. An odd number is its own inverse in the
		 * low 3 bits, and each step doubles the number of correct bits.
		 */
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
	double inverse_weight;
	uint32_t made; /* number of claims made so far */
	uint32_t node;
};

/* The state of a partition assignment in progress. */
struct allocation {
	struct claimant *claimants; /* sorted by label, which breaks ties */
	uint32_t count, replicas;
	double *claim_times; /* claim time of each rank, for weight 1 */
	uint64_t *claims; /* rows of `replicas` claims, earliest first; usually one per partition */
};

/* Encode a claim, with its time in the high bits and the claimant in the low bits. */
static uint64_t claim_of(const struct allocation *a, uint32_t claimant, uint32_t rank)
{
	double time = a->claim_times[rank] * a->claimants[claimant].inverse_weight;

	return (uint64_t)(time * 0x1p44) << NODE_BITS | claimant;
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

		for (; c->made < PARTITIONS && a->claim_times[c->made] * c->inverse_weight < end;
		     c->made++)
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
static void complete_rows(const struct allocation *a)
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

/*
 * Prepare the race among the nodes that take keys. The result has a table of `rows` empty rows,
 * each of which will hold the earliest `replicas` claims on one partition.
 */
static struct allocation allocation_start(const struct ring_spec *spec, const bool *takes_keys,
					  size_t rows, uint32_t replicas)
{
	struct allocation a = { .replicas = replicas };
	uint32_t *by_label = points_node_order(spec);
	double time = 0;

	a.claimants = mem_zalloc(spec->node_count, sizeof(a.claimants[0]));
	for (uint32_t i = 0; i < spec->node_count; i++) {
		const struct ring_node *n = &spec->nodes[by_label[i]];

		if (takes_keys[by_label[i]])
			a.claimants[a.count++] = (struct claimant){
				.order = draw_order(xxh64(span_str(n->label), spec->seed)),
				.inverse_weight = 1.0 / n->weight,
				.node = by_label[i],
			};
	}
	mem_free(by_label);
	a.claim_times = mem_alloc_table(PARTITIONS, sizeof(a.claim_times[0]));
	/* The mean gap between successive exponential draws is 1 / (the number that remain). */
	for (size_t i = 0; i < PARTITIONS; i++) {
		time += 1.0 / (double)(PARTITIONS - i);
		a.claim_times[i] = time;
	}
	a.claims = mem_alloc_table(rows * replicas, sizeof(a.claims[0]));
	for (size_t i = 0; i < rows * replicas; i++)
		a.claims[i] = UNCLAIMED;
	return a;
}

static void allocation_release(struct allocation *a)
{
	mem_free(a->claimants);
	mem_free(a->claim_times);
	mem_free(a->claims);
}

uint32_t *partitions_new(const struct ring_spec *spec, const bool *takes_keys, uint32_t replicas)
{
	struct allocation a = allocation_start(spec, takes_keys, PARTITIONS, replicas);
	size_t size = (size_t)PARTITIONS * replicas, unclaimed = size;
	uint32_t *owners = mem_alloc_table(size, sizeof(*owners));
	double total_weight = 0;

	for (uint32_t i = 0; i < a.count; i++)
		total_weight += 1 / a.claimants[i].inverse_weight;
	/*
	 * Run the race up to ever later times. A partition's row of claims is final once it is
	 * full. Stop when so few places are unclaimed that it is cheap to compute every node's
	 * claim on them directly, which complete_rows then does. The factor by which the time grows
	 * affects only the speed, and not the result.
	 */
	for (double end_time = 1 / total_weight; unclaimed * a.count > (size_t)DIRECT_CLAIMS_MAX;
	     end_time *= 1.2)
		unclaimed -= claim_until(&a, end_time);
	complete_rows(&a);
	/* The low NODE_BITS bits of a claim are the index of its claimant. */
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
 * Return the claimant with the earliest claim on a partition, among those whose zones have the
 * fewest replicas so far. Consume its claim, and count the new replica in zone_uses. claims and
 * zones are indexed by claimant.
 */
static uint32_t select_replica(const struct allocation *race, uint64_t *claims,
			       const uint32_t *zones, uint32_t *zone_uses)
{
	uint32_t fewest_uses = UINT32_MAX, best = 0;

	for (uint32_t i = 0; i < race->count; i++) {
		uint32_t uses = zone_uses[zones[i]];

		if (claims[i] == UNCLAIMED)
			continue; /* already selected */
		if (uses > fewest_uses)
			continue; /* the zone of the best so far has fewer replicas */
		if (uses == fewest_uses && claims[i] > claims[best])
			continue; /* the best so far claimed earlier */
		fewest_uses = uses;
		best = i;
	}
	claims[best] = UNCLAIMED;
	zone_uses[zones[best]]++;
	return best;
}

uint32_t *partitions_spread(const struct ring_spec *spec, const bool *takes_keys, uint32_t replicas,
			    const uint32_t *zones)
{
	/* Request no table of claims (0 rows), because the partitions are decided one by one. */
	struct allocation a = allocation_start(spec, takes_keys, 0, 1);
	uint32_t *owners = mem_resize(NULL, (size_t)PARTITIONS * replicas, sizeof(*owners));
	uint64_t *claims = mem_resize(NULL, a.count, sizeof(*claims));
	uint32_t *claimant_zones = mem_resize(NULL, a.count, sizeof(*claimant_zones));
	/* The current partition's replicas in each zone. Zones never outnumber nodes. */
	uint32_t *zone_uses = mem_zalloc(spec->node_count, sizeof(*zone_uses));

	for (uint32_t i = 0; i < a.count; i++)
		claimant_zones[i] = zones[a.claimants[i].node];
	for (uint32_t p = 0; p < PARTITIONS; p++) {
		uint32_t *nodes = &owners[(size_t)p * replicas];

		/* Compute when each node claims this partition. */
		for (uint32_t i = 0; i < a.count; i++)
			claims[i] = claim_of(&a, i, rank_of(&a.claimants[i].order, p));
		for (uint32_t found = 0; found < replicas; found++)
			nodes[found] =
				a.claimants[select_replica(&a, claims, claimant_zones, zone_uses)]
					.node;
		/* Reset the counts for the next partition. */
		for (uint32_t found = 0; found < replicas; found++)
			zone_uses[zones[nodes[found]]] = 0;
	}
	mem_free(claims);
	mem_free(claimant_zones);
	mem_free(zone_uses);
	allocation_release(&a);
	return owners;
}
