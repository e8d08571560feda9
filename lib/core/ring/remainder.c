/*
 * Implements the ring layouts that select a node by taking a hash modulo a number, usually the
 * total weight of the nodes.
 *
 * The nodes own ranges of the possible remainders, and a binary search finds the range for a hash.
 */
#include "core/ring/remainder.h"

#include <errno.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"
#include "codec/crc/crc.h"
#include "core/ring/key_hash.h"
#include "core/ring/points.h"
#include "core/ring/repeats.h"

#include "base/banned.h"

enum {
	NGINX_ATTEMPTS = 20,
	LIMIT_INTERLEAVE_STEPS = 1 << 30 /* nodes times total weight; about a second */
};

/* --- Building the ranges */

bool remainder_has_layout(enum ring_layout layout)
{
	return layout == RING_LAYOUT_MODULO || layout == RING_LAYOUT_NGINX ||
	       layout == RING_LAYOUT_NGINX_IP_HASH || layout == RING_LAYOUT_HAPROXY_MAP ||
	       layout == RING_LAYOUT_TWEMPROXY_MODULA || ring_is_kafka(layout);
}

/* Return the number of remainders that belong to a node. */
static uint32_t length_of(const struct ring_spec *spec, uint32_t node)
{
	const struct ring_node *n = &spec->nodes[node];

	return n->state == RING_STATE_UP || ring_is_nginx(spec->layout) ? n->weight : 0;
}

static uint64_t total_length(const struct ring_spec *spec)
{
	uint64_t total = 0;

	for (uint32_t i = 0; i < spec->node_count; i++)
		total += length_of(spec, i);
	return total;
}

int remainder_check(const struct ring_spec *spec, struct err *err)
{
	struct ring_spec lines = ring_spec_lines(spec);

	if (spec->layout != RING_LAYOUT_HAPROXY_MAP ||
	    total_length(&lines) * lines.node_count <= LIMIT_INTERLEAVE_STEPS)
		return 0;
	return err_set(err, -EBADMSG, "the number of nodes times their total weight exceeds %d",
		       LIMIT_INTERLEAVE_STEPS);
}

static void add_range(struct remainder *r, const struct ring_spec *spec, uint32_t node,
		      uint32_t length)
{
	uint64_t start = r->count > 0 ? r->ranges[r->count - 1].end : 0;

	if (length > 0)
		r->ranges[r->count++] =
			(struct remainder_range){ .end = start + length,
						  .node = node,
						  .is_active = spec->nodes[node].state ==
							       RING_STATE_UP };
}

/*
 * Interleave the nodes as haproxy does, by a weighted round robin. In each turn every node earns
 * its weight in credit, and the winner pays the total weight. Credits are compared only in whole
 * multiples of the total, and the earliest node wins a tie. Each turn gives the next remainder to
 * its winner.
 */
static void interleave(struct remainder *r, const struct ring_spec *spec)
{
	uint64_t total = total_length(spec);
	/* Each credit is offset by total, so that it is never negative. */
	uint64_t *credits = mem_resize(NULL, spec->node_count, sizeof(*credits));

	r->ranges = mem_resize(NULL, total, sizeof(r->ranges[0]));
	for (uint32_t i = 0; i < spec->node_count; i++)
		credits[i] = total;
	for (uint64_t turn = 0; turn < total; turn++) {
		uint64_t needed = 0; /* the credit that would beat the winner so far */
		uint32_t winner = 0;

		for (uint32_t i = 0; i < spec->node_count; i++) {
			uint32_t weight = length_of(spec, i);

			credits[i] += weight;
			if (weight > 0 && credits[i] >= needed) {
				winner = i;
				/* A later node must reach the next multiple of the total. */
				needed = (credits[i] / total + 1) * total;
			}
		}
		credits[winner] -= total;
		add_range(r, spec, winner, 1);
	}
	mem_free(credits);
}

/* Give each node one range. */
static void concatenate(struct remainder *r, const struct ring_spec *spec)
{
	uint32_t *order = points_node_order(spec);

	r->ranges = mem_resize(NULL, spec->node_count, sizeof(r->ranges[0]));
	for (uint32_t i = 0; i < spec->node_count; i++)
		add_range(r, spec, order[i], length_of(spec, order[i]));
	mem_free(order);
}

void remainder_init(struct remainder *r, const struct ring_spec *spec)
{
	/* If an address occurs on several lines (entries), treat each line as a server. */
	struct ring_spec lines = spec->entries != NULL ? repeats_expand(spec) : *spec;

	*r = (struct remainder){ .count = 0 };
	if (spec->layout == RING_LAYOUT_HAPROXY_MAP)
		interleave(r, &lines);
	else
		concatenate(r, &lines);
	assert(r->count > 0);
	if (spec->entries == NULL)
		return;
	/* The ranges refer to lines so far. Translate each line to the node of its address. */
	for (uint32_t i = 0; i < r->count; i++)
		r->ranges[i].node = lines.nodes[r->ranges[i].node].node;
	mem_free(lines.nodes);
}

void remainder_release(struct remainder *r)
{
	mem_free(r->ranges);
	r->ranges = NULL;
}

/* --- Lookups */

/* Return the index of the range that contains the hash's remainder. */
static uint32_t range_of(const struct remainder *r, uint64_t hash)
{
	uint64_t total = r->ranges[r->count - 1].end, rest = hash % total;
	uint32_t low = 0, high = r->count - 1;

	if (total == r->count)
		return (uint32_t)rest; /* all ranges have length 1 */
	while (low < high) {
		uint32_t middle = low + (high - low) / 2;

		if (r->ranges[middle].end > rest)
			high = middle;
		else
			low = middle + 1;
	}
	return low;
}

/* Append a range's node to nodes[0..found) if it is active and new. Return the new count. */
static uint32_t add_node(const struct remainder_range *range, uint32_t *nodes, uint32_t found)
{
	if (range->is_active && !ring_is_among(nodes, found, range->node))
		nodes[found++] = range->node;
	return found;
}

static void add_following_nodes(const struct remainder *r, uint32_t range, uint32_t found,
				uint32_t count, uint32_t *nodes)
{
	for (uint32_t i = 0; i < r->count && found < count; i++) {
		found = add_node(&r->ranges[range], nodes, found);
		range = range + 1 < r->count ? range + 1 : 0;
	}
	assert(found == count);
}

void remainder_nodes(const struct remainder *r, uint64_t hash, uint32_t count, uint32_t *nodes)
{
	add_following_nodes(r, range_of(r, hash), 0, count, nodes);
}

void remainder_nginx_nodes(const struct remainder *r, struct span key, uint32_t count,
			   uint32_t *nodes)
{
	uint32_t sum = 0, found = 0, range = 0;

	for (uint32_t attempt = 0; attempt <= NGINX_ATTEMPTS && found < count; attempt++) {
		char digits[NUM_TEXT_BYTES];
		uint32_t prefix_crc =
			attempt == 0 ? 0 : crc32_gzip(0, span_of(digits, num_put(attempt, digits)));

		/* nginx adds bits 16 to 30 of each CRC-32 to the hash of the earlier attempts. */
		sum += crc32_gzip(prefix_crc, key) >> 16 & 0x7fff;
		range = range_of(r, sum);
		found = add_node(&r->ranges[range], nodes, found);
	}
	add_following_nodes(r, range, found, count, nodes);
}

void remainder_ip_hash_nodes(const struct remainder *r, struct span address, uint32_t count,
			     uint32_t *nodes)
{
	struct key_hash_ip state = key_hash_ip_begin(address);
	uint32_t found = 0, range = 0;

	for (uint32_t attempt = 0; attempt <= NGINX_ATTEMPTS && found < count; attempt++) {
		range = range_of(r, key_hash_ip_next(&state));
		found = add_node(&r->ranges[range], nodes, found);
	}
	add_following_nodes(r, range, found, count, nodes);
}
