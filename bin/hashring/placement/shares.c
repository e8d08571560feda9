/*
 * Computes each node's fair share of the keys from the weights, and measures its actual share.
 *
 * The actual share is the total length of the node's arcs of the hash circle. For a layout that has
 * no arcs, the share is estimated by looking up random keys.
 */
#include "bin/hashring/placement/shares.h"

#include <string.h>

#include "base/mem.h"
#include "core/ring/slots.h"
#include "os/log.h"
#include "bin/hashring/keys/input.h"
#include "bin/hashring/keys/keys.h"

#include "base/banned.h"

uint64_t shares_weight(const struct ring_spec *spec, uint32_t node)
{
	uint64_t slots = 0;

	if (spec->slots == NULL)
		return spec->nodes[node].state == RING_STATE_UP ? spec->nodes[node].weight : 0;
	for (uint32_t i = 0; i < RING_SLOTS; i++)
		slots += spec->slots[i] == (int32_t)node;
	return slots;
}

double *shares_wanted(const struct ring_spec *spec)
{
	double *parts = mem_zalloc(spec->node_count, sizeof(*parts)), sum = 0;

	for (uint32_t i = 0; i < spec->node_count; i++)
		sum += parts[i] = (double)shares_weight(spec, i);
	for (uint32_t i = 0; i < spec->node_count; i++)
		parts[i] /= sum;
	return parts;
}

struct measure {
	const struct ring *ring;
	uint32_t replicas;
	uint32_t *nodes; /* lookup results for one batch */
	double *shares;
};

static void add_arc(void *arg, const uint32_t *nodes, const uint32_t *same, double share)
{
	struct measure *m = arg;

	(void)same; /* the ring is compared with itself */
	for (uint32_t i = 0; i < m->replicas; i++)
		m->shares[nodes[i]] += share / m->replicas;
}

static void add_keys(void *arg, const struct span *keys, size_t count)
{
	struct measure *m = arg;
	double share = 1.0 / KEYS_RANDOM / m->replicas;

	ring_map(m->ring, keys, count, m->nodes);
	for (size_t i = 0; i < count * m->replicas; i++)
		m->shares[m->nodes[i]] += share;
}

bool shares_measure(const struct ring *ring, uint32_t node_count, double *shares)
{
	struct measure m = { .ring = ring, .replicas = ring_replicas(ring), .shares = shares };

	memset(shares, 0, node_count * sizeof(*shares));
	if (ring_compare(ring, ring, add_arc, &m) == 0)
		return true;
	m.nodes = mem_resize(NULL, (size_t)INPUT_BATCH * m.replicas, sizeof(m.nodes[0]));
	keys_draw(add_keys, &m);
	mem_free(m.nodes);
	return false;
}

void shares_warn_if_unreliable(const struct ring *ring)
{
	const char *problem = ring_estimate_problem(ring);

	if (problem == NULL)
		return;
	log_warning_hint(LOG_TEXT("the estimate is unreliable: %s", problem),
			 "to measure the balance, pipe your keys, one per line, to hashring "
			 "stats --keys with the same ring and options");
}

double shares_load(double share, double wanted)
{
	return wanted > 0 ? share / wanted : 0;
}

bool shares_can_have_more_points(enum ring_layout layout)
{
	return layout == RING_LAYOUT_RING || layout == RING_LAYOUT_NGINX_CONSISTENT ||
	       layout == RING_LAYOUT_HAPROXY || layout == RING_LAYOUT_MULTI_PROBE;
}

uint64_t shares_common_divisor(uint64_t a, uint64_t b)
{
	while (b > 0) {
		uint64_t rest = a % b;

		a = b;
		b = rest;
	}
	return a;
}
