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
#include "engine/hashring/modulo.h"

#include "base/mem.h"
#include "engine/hashring/pairs.h"
#include "engine/hashring/shares.h"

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

/* Count the pairs from [a[0], a[1]) and [b[0], b[1]) that are congruent modulo divisor. */
static uint64_t count_pairs(const uint64_t *a, const uint64_t *b, uint64_t divisor)
{
	uint64_t size_a = a[1] - a[0], size_b = b[1] - b[0];
	uint64_t rest_a = size_a % divisor, rest_b = size_b % divisor;
	uint64_t first = (b[0] % divisor + divisor - a[0] % divisor) % divisor,
		 end = first + rest_b;
	uint64_t count = size_a / divisor * size_b + size_b / divisor * rest_a;

	/*
	 * Full cycles have been counted. Add the overlap of the partial cycles, where a's starts at
	 * 0 and b's may wrap around.
	 */
	if (first < rest_a)
		count += (end < rest_a ? end : rest_a) - first;
	if (end > divisor)
		count += end - divisor < rest_a ? end - divisor : rest_a;
	return count;
}

double modulo_moved(const struct ring_spec *old, const struct ring_spec *new)
{
	uint64_t *before = starts_of(old), *after = starts_of(new), kept = 0;
	uint64_t old_sum = before[old->node_count], new_sum = after[new->node_count];
	uint64_t divisor = shares_common_divisor(old_sum, new_sum), turns = old_sum / divisor;
	uint32_t count;
	struct node_pair *pairs = pairs_of(old, new, &count);

	for (uint32_t i = 0; i < count; i++)
		if (pairs[i].old != PAIRS_NONE && pairs[i].new != PAIRS_NONE)
			kept += count_pairs(&before[pairs[i].old], &after[pairs[i].new], divisor);
	mem_free(pairs);
	mem_free(before);
	mem_free(after);
	return 1 - (double)kept / ((double)turns * (double)new_sum);
}
