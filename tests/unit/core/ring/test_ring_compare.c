/*
 * Tests for comparing two rings arc by arc: the shares match sampled keys and sum to 1.
 */
#include "core/ring/ring.h"

#include <errno.h>
#include <math.h>

#include "unit/rings.h"
#include "unit/unit.h"

enum {
	NODES = 5,
	KEYS = 200000
};

struct shares {
	double of[NODES][NODES];
	double sum;
};

static void add_share(void *arg, const uint32_t *in_a, const uint32_t *in_b, double share)
{
	struct shares *s = arg;
	uint32_t a = in_a[0], b = in_b[0];

	assert_true(a < NODES);
	assert_true(b < NODES);
	assert_true(share > 0);
	s->of[a][b] += share;
	s->sum += share;
}

static struct ring *ring_in(const char *layout, const char *nodes)
{
	char text[300];

	(void)snprintf(text, sizeof(text), "hashring 1\nlayout %s\n%s", layout, nodes);
	return rings_parse(text, RING_LAYOUT_RING, 1);
}

static const char five[] = "node 10.0.0.1:80\nnode 10.0.0.2:80 weight=2\nnode 10.0.0.3:80\n"
			   "node 10.0.0.4:80 weight=3\nnode 10.0.0.5:80\n";
static const char four[] = "node 10.0.0.1:80\nnode 10.0.0.2:80 weight=4\nnode 10.0.0.3:80\n"
			   "node 10.0.0.4:80 weight=3\n";

static void test_ring_compare__shares_match_the_sampled_keys(void **state)
{
	static const char *const layouts[] = {
		"ring",    "ketama", "libmemcached",       "nginx-consistent",
		"haproxy", "envoy",  "twemproxy\nhash md5"
	};
	struct rings_keys keys = rings_keys_make(KEYS);

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(layouts); i++) {
		struct ring *a = ring_in(layouts[i], five), *b = ring_in(layouts[i], four);
		uint32_t *in_a = rings_map(a, &keys, 1), *in_b = rings_map(b, &keys, 1);
		struct shares exact = { .sum = 0 }, counted = { .sum = 0 };

		print_message("# layout %s\n", layouts[i]);
		assert_int_equal(ring_compare(a, b, add_share, &exact), 0);
		for (size_t k = 0; k < KEYS; k++)
			counted.of[in_a[k]][in_b[k]] += 1.0 / KEYS;
		assert_true(fabs(exact.sum - 1) < 1e-9);
		for (size_t from = 0; from < NODES; from++)
			for (size_t to = 0; to < NODES; to++) /* 5 sigma at p = 0.5 */
				assert_true(fabs(exact.of[from][to] - counted.of[from][to]) <
					    5 * 0.5 / sqrt(KEYS));
		free(in_a);
		free(in_b);
		ring_free(a);
		ring_free(b);
	}
	rings_keys_release(&keys);
}

static void test_ring_compare__slots_are_counted_exactly(void **state)
{
	struct ring *a = ring_in("redis", "node a slots=0-8191\nnode b slots=8192-16383\n");
	struct ring *b = ring_in("redis", "node a slots=1-8192\nnode b slots=0,8193-16383\n");
	struct shares s = { .sum = 0 };

	(void)state;
	assert_int_equal(ring_compare(a, b, add_share, &s), 0);
	assert_true(s.sum == 1);
	assert_true(s.of[0][1] == 1.0 / 16384);
	assert_true(s.of[1][0] == 1.0 / 16384);
	ring_free(a);
	ring_free(b);
}

static void expect_no_shares(const char *one, const char *other)
{
	struct ring *a = ring_in(one, five), *b = ring_in(other, five);

	assert_int_equal(ring_compare(a, b, add_share, NULL), -ENOTSUP);
	ring_free(a);
	ring_free(b);
}

static void test_ring_compare__incompatible_rings_cannot_be_compared(void **state)
{
	(void)state;
	expect_no_shares("modulo", "modulo");
	expect_no_shares("nginx", "nginx-consistent");
	expect_no_shares("ring", "ketama");
	expect_no_shares("ring\nseed 1", "ring");
	expect_no_shares("ring\ntag {}", "ring");
	expect_no_shares("haproxy\nhash sdbm", "haproxy");
	expect_no_shares("twemproxy\nhash crc32", "twemproxy\nhash crc32");
}
