/*
 * Places keys by consistent hashing with bounded loads, for `hashring map --cap`.
 *
 * A lookup tries the node that owns the key, and then the next few nodes on the ring. If all of
 * these are full, the key goes to the least loaded node, so a lookup never fails. Each replica adds
 * one to the load of its node, and no node gets two replicas of the same key.
 */
#include "bin/hashring/placement/bounded.h"

#include "base/mem.h"
#include "base/num.h"
#include "os/log.h"
#include "bin/hashring/keys/input.h"
#include "bin/hashring/placement/shares.h"

#include "base/banned.h"

enum {
	FALLBACK_NODES = 7 /* fallback nodes tried after a key's own nodes */
};

struct bounded {
	const struct ring *ring;
	uint32_t node_count, replicas, candidate_count;
	double cap, weight_sum;
	double *weights; /* per node; 0 if it receives no keys */
	uint64_t *loads; /* number of keys per node */
	/* Replicas placed, redirected, and sent to the least loaded. */
	uint64_t total, moved, spilled;
	uint32_t candidates[INPUT_BATCH * LIMIT_RING_REPLICAS];
};

enum exit_code bounded_new(struct bounded **out, struct loaded_ring *loaded, uint32_t replicas,
			   uint64_t cap)
{
	const struct ring_spec *spec = &loaded->spec;
	struct bounded *b;
	struct ring *wider_ring = NULL;
	uint32_t active_count = 0;

	*out = NULL;
	if (ring_has_fixed_owners(spec->layout)) {
		log_error("--cap: not supported by layout %s, where only one node can hold a key",
			  ring_layout_names[spec->layout]);
		return EXIT_USAGE;
	}
	b = mem_zalloc(1, sizeof(*b));
	b->node_count = spec->node_count;
	b->replicas = replicas;
	b->cap = (double)cap / 1000;
	b->weights = mem_zalloc(spec->node_count, sizeof(b->weights[0]));
	b->loads = mem_zalloc(spec->node_count, sizeof(b->loads[0]));
	for (uint32_t i = 0; i < spec->node_count; i++) {
		if (ring_point_count(loaded->ring, i) > 0)
			b->weights[i] = (double)shares_weight(spec, i);
		b->weight_sum += b->weights[i];
		if (b->weights[i] > 0)
			active_count++;
	}
	/* A lookup considers the key's own nodes, followed by a few fallback nodes. */
	b->candidate_count = (uint32_t)num_min(
		active_count, num_min(replicas + FALLBACK_NODES, LIMIT_RING_REPLICAS));
	/*
	 * Build a ring that returns that many nodes per key. Some layouts cannot, so retry with
	 * fewer. If none with more than `replicas` nodes can be built, keep the loaded ring.
	 */
	while (b->candidate_count > replicas &&
	       ring_new(&wider_ring, spec, b->candidate_count, NULL) < 0)
		b->candidate_count--;
	if (wider_ring != NULL) {
		ring_free(loaded->ring);
		loaded->ring = wider_ring;
	}
	b->ring = loaded->ring;
	*out = b;
	return EXIT_YES;
}

void bounded_free(struct bounded *b)
{
	if (b == NULL)
		return;
	mem_free(b->weights);
	mem_free(b->loads);
	mem_free(b);
}

/* Return true if the node can take another replica. b->total already includes the current key. */
static bool has_room(const struct bounded *b, uint32_t node)
{
	return (double)b->loads[node] * b->weight_sum <
	       b->cap * (double)b->total * b->weights[node];
}

/*
 * Return the least loaded node that is not among nodes[0..found). Loads are relative to the
 * weights, and are compared by cross-multiplication.
 */
static uint32_t least_loaded(const struct bounded *b, const uint32_t *nodes, uint32_t found)
{
	uint32_t best = UINT32_MAX;

	for (uint32_t i = 0; i < b->node_count; i++)
		if (b->weights[i] > 0 && !ring_is_among(nodes, found, i) &&
		    (best == UINT32_MAX || (double)b->loads[i] * b->weights[best] <
						   (double)b->loads[best] * b->weights[i]))
			best = i;
	return best;
}

/*
 * Select the node for a key's next replica: the first of the candidates that has room, or else the
 * least loaded node. The candidates are the key's own b->replicas nodes, followed by the fallback
 * nodes. The earlier replicas are on nodes[0..found).
 */
static uint32_t choose(struct bounded *b, const uint32_t *candidates, const uint32_t *nodes,
		       uint32_t found)
{
	uint32_t first_usable = 0, node;

	while (first_usable < b->candidate_count &&
	       (!has_room(b, candidates[first_usable]) ||
		ring_is_among(nodes, found, candidates[first_usable])))
		first_usable++;
	node = first_usable < b->candidate_count ? candidates[first_usable]
						 : least_loaded(b, nodes, found);
	/* Count the replica as redirected if its node is not one of the key's own. */
	if (!ring_is_among(candidates, b->replicas, node)) {
		b->moved++;
		b->spilled += first_usable == b->candidate_count; /* no candidate could take it */
	}
	return node;
}

void bounded_map(struct bounded *b, const struct span *keys, size_t count, uint32_t *nodes)
{
	ring_map(b->ring, keys, count, b->candidates);
	for (size_t i = 0; i < count; i++, nodes += b->replicas) {
		b->total += b->replicas;
		for (uint32_t found = 0; found < b->replicas; found++) {
			nodes[found] =
				choose(b, &b->candidates[i * b->candidate_count], nodes, found);
			b->loads[nodes[found]]++;
		}
	}
}

/*
 * Return the highest load, where 1 is the fair share. Each node is allowed one extra replica,
 * because fair shares are not integers.
 */
static double highest_load(const struct bounded *b)
{
	double highest = 0;

	for (uint32_t i = 0; i < b->node_count; i++)
		if (b->loads[i] > 0) {
			double load = (double)(b->loads[i] - 1) * b->weight_sum /
				      ((double)b->total * b->weights[i]);

			highest = load > highest ? load : highest;
		}
	return highest;
}

void bounded_report(const struct bounded *b)
{
	double load = highest_load(b);

	if (b->moved > 0)
		log_error("%llu of %llu %s were redirected because their node had reached %.2f "
			  "times its fair share",
			  (unsigned long long)b->moved, (unsigned long long)b->total,
			  b->replicas == 1 ? "keys" : "copies", b->cap);
	if (b->spilled > 0)
		log_error("%llu of them went to the least loaded node because the next nodes "
			  "were full too",
			  (unsigned long long)b->spilled);
	if (load > b->cap)
		log_error("--cap: a node has %.2f times its fair share because %u copies need "
			  "distinct nodes",
			  load, b->replicas);
}
