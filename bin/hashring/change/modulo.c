/*
 * No keys are needed. A node has a run of the remainders of the sum of all weights, in each ring.
 * By the Chinese remainder theorem, a hash can have two remainders together exactly if they are
 * equal modulo the greatest common divisor of both sums, and all such pairs are equally likely.
 */
#include "modulo.h"

#include "base/mem.h"
#include "bin/hashring/pairs.h"
#include "bin/hashring/shares.h"

#include "base/banned.h"

/* By node, its first remainder; behind them the sum. Freed with mem_free. */
static uint64_t *starts_of(const struct ring_spec *spec)
{
	uint64_t *starts = mem_zalloc((size_t)spec->node_count + 1, sizeof(*starts));

	for (uint32_t i = 0; i < spec->node_count; i++)
		starts[i + 1] =
			starts[i] + (shares_weight(spec, i) > 0 ? spec->nodes[i].weight : 0);
	return starts;
}

/* How many pairs of a number from a[0] to below a[1] and one of b are equal modulo the divisor. */
static uint64_t count_pairs(const uint64_t *a, const uint64_t *b, uint64_t divisor)
{
	uint64_t size_a = a[1] - a[0], size_b = b[1] - b[0];
	uint64_t rest_a = size_a % divisor, rest_b = size_b % divisor;
	uint64_t first = (b[0] % divisor + divisor - a[0] % divisor) % divisor,
		 end = first + rest_b;
	uint64_t count = size_a / divisor * size_b + size_b / divisor * rest_a;

	/* Whole turns are counted. The rest of a begins at 0; that of b may go around the end. */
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
