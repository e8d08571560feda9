/*
 * Tests for how evenly layouts distribute load, and for how they use zones.
 */
#include "core/ring/ring.h"

#include "base/buf.h"
#include "base/limit.h"

#include "unit/rings.h"
#include "unit/unit.h"

enum {
	NODES = 100
};

static void add_share(void *arg, const uint32_t *nodes, const uint32_t *same, double share)
{
	double *shares = arg;

	assert_int_equal(nodes[0], same[0]);
	shares[nodes[0]] += share;
}

/* Return the exact peak-to-mean load ratio of a ring of 100 nodes. */
static double busiest(const char *settings, const char *name)
{
	struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);
	double shares[NODES] = { 0 }, most = 0;
	struct ring *ring;

	buf_addf(&text, "hashring 1\n%s", settings);
	for (unsigned i = 0; i < NODES; i++)
		buf_addf(&text, "node %s%u\n", name, i);
	ring = rings_parse(text.data, RING_LAYOUT_RING, 1);
	assert_int_equal(ring_compare(ring, ring, add_share, shares), 0);
	for (unsigned i = 0; i < NODES; i++)
		most = shares[i] > most ? shares[i] : most;
	ring_free(ring);
	buf_release(&text);
	return most * NODES;
}

static void test_ring_shares__balanced_stays_within_six_percent_of_the_mean(void **state)
{
	static const char *const names[] = { "n",           "10.0.0.", "cache-", "node",
					     "redis.eu-1.", "a",       "x/",     "10.20.30.40:70" };

	(void)state;
	for (size_t i = 0; i < unit_cases(ARRAY_COUNT(names)); i++) {
		double load = busiest("layout balanced\n", names[i]);

		print_message("# %s: %.4f\n", names[i], load);
		assert_true(load <= 1.06);
	}
}

/* The tree has nine nodes in three zones, and zone a is divided into racks. */
static void test_ring_shares__a_tree_repeats_no_zone_while_another_is_left(void **state)
{
	static const char text[] = "hashring 1\nlayout tree\n"
				   "node a0 zone=a/r1\nnode a1 zone=a/r2\nnode a2 zone=a/r2\n"
				   "node b0 zone=b\nnode b1 zone=b\nnode b2 zone=b weight=4\n"
				   "node c0 zone=c\nnode c1 zone=c\nnode c2 zone=c state=down\n";
	struct rings_keys keys = rings_keys_make(5000);
	uint32_t *nodes = rings_map_text(text, RING_LAYOUT_RING, &keys, 6);

	(void)state;
	for (size_t i = 0; i < keys.count; i++) {
		const uint32_t *n = &nodes[6 * i];

		for (size_t half = 0; half < 6; half += 3)
			assert_int_equal(
				1 << n[half] / 3 | 1 << n[half + 1] / 3 | 1 << n[half + 2] / 3, 7);
		for (size_t j = 0; j < 6; j++)
			for (size_t k = 0; k < j; k++)
				/*
				 * Two replicas in zone a must include a0, which is alone in its
				 * rack.
				 */
				assert_true(n[j] / 3 != 0 || n[k] / 3 != 0 || n[j] * n[k] == 0);
	}
	free(nodes);
	rings_keys_release(&keys);
}
