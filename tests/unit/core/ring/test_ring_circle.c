/*
 * Tests that the search for a hash's arc agrees with a linear scan of all points.
 */
#include "core/ring/circle.h"

#include "base/splitmix.h"

#include "unit/unit.h"

enum {
	POINTS = 1000,
	HASHES = 5000,
	NODES = 7
};

static int ascending(const void *a, const void *b)
{
	const struct point *x = a, *y = b;

	return x->at < y->at ? -1 : x->at > y->at;
}

/* Generate the hashes at and next to each point, followed by random ones. */
static void draw_hashes(const struct point *points, size_t count, uint64_t *hashes)
{
	uint64_t state = 1;

	for (size_t i = 0; i < HASHES; i++)
		hashes[i] = i < 3 * count ? points[i / 3].at + i % 3 - 1 : splitmix_next(&state);
}

static void expect_every_arc_found(struct point *points, size_t count)
{
	static const bool takes_keys[NODES] = { true, true, true, false, true, true, true };
	uint64_t *hashes = malloc(HASHES * sizeof(*hashes));
	uint32_t *nodes = malloc(HASHES * sizeof(*nodes));
	struct circle c;

	qsort(points, count, sizeof(*points), ascending);
	circle_init(&c, points, count, takes_keys, 1);
	draw_hashes(points, count, hashes);
	circle_owners(&c, hashes, HASHES, nodes);
	for (size_t i = 0; i < HASHES; i++) {
		size_t arc = 0, at;

		while (arc < count && points[arc].at < hashes[i])
			arc++;
		assert_int_equal(circle_find(&c, hashes[i]), arc);
		for (at = arc % count; !takes_keys[points[at].node]; at = (at + 1) % count)
			;
		assert_int_equal(nodes[i], points[at].node);
	}
	circle_release(&c);
	free(hashes);
	free(nodes);
}

/* Test with random points whose upper `zeros` bits and lower `empty` bits are 0. */
static void expect_found_among(size_t count, unsigned zeros, unsigned empty)
{
	struct point *points = malloc(count * sizeof(*points));
	uint64_t state = count;

	print_message("# %zu points, %u upper and %u lower bits are 0\n", count, zeros, empty);
	for (size_t i = 0; i < count; i++)
		points[i] = (struct point){ splitmix_next(&state) >> zeros >> empty << empty,
					    (uint32_t)(i % NODES) };
	expect_every_arc_found(points, count);
	free(points);
}

static void test_ring_circle__finds_arcs_among_uniform_points(void **state)
{
	(void)state;
	expect_found_among(1, 0, 0);
	expect_found_among(2, 0, 0);
	expect_found_among(100, 0, 0);
	expect_found_among(POINTS, 0, 0);
	expect_found_among(POINTS, 0, 32);
}

static void test_ring_circle__finds_arcs_among_clustered_points(void **state)
{
	(void)state;
	expect_found_among(POINTS, 5, 0);
	expect_found_among(POINTS, 17, 32);
	expect_found_among(POINTS, 40, 0);
}

static void test_ring_circle__finds_arcs_among_duplicate_points(void **state)
{
	(void)state;
	expect_found_among(100, 0, 60);
	expect_found_among(POINTS, 0, 52);
}

static void test_ring_circle__finds_arcs_at_both_ends_of_the_hash_range(void **state)
{
	struct point points[] = { { 0, 0 }, { 0, 1 }, { UINT64_MAX - 1, 2 }, { UINT64_MAX, 4 } };

	(void)state;
	expect_every_arc_found(points, 4);
	expect_every_arc_found(points + 1, 1);
	expect_every_arc_found(points + 3, 1);
}
