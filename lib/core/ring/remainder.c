/*
 * Finds the node for a remainder by binary search over the cumulative weights.
 */
#include "core/ring/remainder.h"

#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"
#include "codec/crc/crc.h"

#include "base/banned.h"

enum {
	NGINX_ATTEMPTS = 20
};

void remainder_init(struct remainder *r, const struct ring_spec *spec, const bool *takes_keys)
{
	uint64_t end = 0;

	*r = (struct remainder){ .ends = mem_resize(NULL, spec->node_count, sizeof(r->ends[0])),
				 .node_count = spec->node_count,
				 .takes_keys = takes_keys };
	for (uint32_t i = 0; i < spec->node_count; i++) {
		if (takes_keys[i] || spec->layout == RING_LAYOUT_NGINX)
			end += spec->nodes[i].weight;
		r->ends[i] = end;
	}
}

void remainder_release(struct remainder *r)
{
	mem_free(r->ends);
	r->ends = NULL;
}

/* Return the first node whose cumulative weight exceeds the hash's remainder. */
static uint32_t node_of(const struct remainder *r, uint64_t hash)
{
	uint64_t rest = hash % r->ends[r->node_count - 1];
	uint32_t low = 0, high = r->node_count - 1;

	while (low < high) {
		uint32_t middle = low + (high - low) / 2;

		if (r->ends[middle] > rest)
			high = middle;
		else
			low = middle + 1;
	}
	return low;
}

static bool is_new(const struct remainder *r, uint32_t node, const uint32_t *nodes, uint32_t found)
{
	return r->takes_keys[node] && !ring_is_among(nodes, found, node);
}

static void add_following_nodes(const struct remainder *r, uint32_t node, uint32_t found,
				uint32_t count, uint32_t *nodes)
{
	for (uint32_t i = 0; i < r->node_count && found < count; i++) {
		uint32_t next = (uint32_t)(((uint64_t)node + i) % r->node_count);

		if (is_new(r, next, nodes, found))
			nodes[found++] = next;
	}
	assert(found == count);
}

void remainder_nodes(const struct remainder *r, uint64_t hash, uint32_t count, uint32_t *nodes)
{
	add_following_nodes(r, node_of(r, hash), 0, count, nodes);
}

void remainder_nginx_nodes(const struct remainder *r, struct span key, uint32_t count,
			   uint32_t *nodes)
{
	uint32_t sum = 0, found = 0, node = 0;

	for (uint32_t attempt = 0; attempt <= NGINX_ATTEMPTS && found < count; attempt++) {
		char digits[NUM_TEXT_BYTES];
		uint32_t start =
			/* cppcheck-suppress uninitvar */
			attempt == 0 ? 0 : crc32(0, span_of(digits, num_put(attempt, digits)));

		sum += crc32(start, key) >> 16 & 0x7fff;
		node = node_of(r, sum);
		if (is_new(r, node, nodes, found))
			nodes[found++] = node;
	}
	if (found < count)
		add_following_nodes(r, node, found, count, nodes);
}
