/*
 * Computes exactly, without sampling, the fraction of keys that a change of nodes would move under
 * plain modulo hashing (the layout "modulo").
 *
 * A key's node is selected by its hash modulo the ring's total weight, and each node owns a range
 * of these remainders. A key thus has one remainder in the old ring and one in the new ring. By the
 * Chinese remainder theorem, a pair of remainders can occur if and only if the two are congruent
 * modulo the greatest common divisor of the two total weights. All such pairs are equally likely,
 * so it is enough to count them.
 */
#include "bin/hashring/movement/modulo.h"

#include "base/mem.h"
#include "bin/hashring/movement/pairs.h"
#include "bin/hashring/placement/shares.h"

#include "base/banned.h"

/*
 * Return each node's first remainder, followed by the total weight. The caller frees the array with
 * mem_free.
 */
static uint64_t *starts_of(const struct ring_spec *spec)
{
	uint64_t *starts = mem_zalloc((size_t)spec->node_count + 1, sizeof(*starts));

	for (uint32_t i = 0; i < spec->node_count; i++)
		starts[i + 1] =
			starts[i] + (shares_weight(spec, i) > 0 ? spec->nodes[i].weight : 0);
	return starts;
}

/*
 * Count the pairs of one number from the range [a[0], a[1]) and one from [b[0], b[1]) that are
 * congruent modulo divisor. Each range consists of full cycles, which contain every remainder once,
 * and a partial cycle.
 */
static uint64_t count_pairs(const uint64_t *a, const uint64_t *b, uint64_t divisor)
{
	uint64_t size_a = a[1] - a[0], size_b = b[1] - b[0];
	uint64_t partial_a = size_a % divisor, partial_b = size_b % divisor;
	/* Shift the remainders so that the partial cycles are [0, partial_a) and [first, end). */
	uint64_t first = (b[0] % divisor + divisor - a[0] % divisor) % divisor;
	uint64_t end = first + partial_b;
	/* A full cycle has exactly one partner for each number of the other range. */
	uint64_t count = size_a / divisor * size_b + size_b / divisor * partial_a;

	/* Add the overlap of the two partial cycles. */
	if (first < partial_a)
		count += (end < partial_a ? end : partial_a) - first;
	/* b's partial cycle may wrap around, and then also covers [0, end - divisor). */
	if (end > divisor)
		count += end - divisor < partial_a ? end - divisor : partial_a;
	return count;
}

double modulo_moved(const struct ring_spec *old, const struct ring_spec *new)
{
	/* Node i owns the remainders from starts[i] up to starts[i + 1]. */
	uint64_t *old_starts = starts_of(old), *new_starts = starts_of(new);
	uint64_t old_weight = old_starts[old->node_count], new_weight = new_starts[new->node_count];
	uint64_t divisor = shares_common_divisor(old_weight, new_weight);
	uint64_t old_cycles = old_weight / divisor;
	uint64_t kept = 0; /* pairs of remainders that select the same node in both rings */
	uint32_t count;
	struct node_pair *pairs = pairs_of(old, new, &count);

	for (uint32_t i = 0; i < count; i++)
		if (pairs[i].old != PAIRS_NONE && pairs[i].new != PAIRS_NONE)
			kept += count_pairs(&old_starts[pairs[i].old], &new_starts[pairs[i].new],
					    divisor);
	mem_free(pairs);
	mem_free(old_starts);
	mem_free(new_starts);
	/*
	 * The denominator is the number of possible pairs, the least common multiple of the
	 * weights.
	 */
	return 1 - (double)kept / ((double)old_cycles * (double)new_weight);
}
