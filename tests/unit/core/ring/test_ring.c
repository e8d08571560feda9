/*
 * Tests for ring invariants: which keys move when a node is added or removed, where replicas are
 * placed, and independence from the order of nodes and the batching of keys.
 */
#include "core/ring/ring.h"

#include <errno.h>

#include "base/buf.h"
#include "base/limit.h"
#include "codec/hash/xxh.h"

#include "unit/rings.h"
#include "unit/unit.h"

enum {
	KEYS = 20000,
	NODES = 12,
	REPLICAS = 3
};

/*
 * Ring file headers. In the first MINIMAL layouts, changing a node moves only that node's keys. In
 * the first ORDERLESS layouts, the order of the nodes does not matter.
 */
static const char *const heads[] = {
	"hashring 1\nlayout ring\nvnodes 40\n",
	"hashring 1\nlayout rendezvous\n",
	"hashring 1\nlayout multi-probe\n",
	"hashring 1\nlayout balanced\n",
	"hashring 1\nlayout tree\n",
	"hashring 1\nlayout maglev\n",
	"hashring 1\nlayout ketama\n",
};

enum {
	MINIMAL = 4,
	ORDERLESS = 6,
	BALANCED = 3,
	LAYOUTS = ARRAY_COUNT(heads) + 1 /* the last is jump */
};

/* Build a ring file with nodes n0, n1 and so on, except `skipped`. Node i has weight i % 3 + 1. */
static char *ring_file(const char *head, unsigned skipped, const char *state_of_last)
{
	struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);

	buf_add_str(&text, head);
	for (unsigned i = 0; i < NODES; i++)
		if (i != skipped)
			buf_addf(&text, "node n%u weight=%u state=%s\n", i, i % 3 + 1,
				 i == NODES - 1 ? state_of_last : "up");
	assert_int_equal(buf_error(&text), 0);
	return buf_detach(&text, NULL);
}

/* Skip the balanced layout in a short run: each such ring assigns about 250,000 partitions. */
static bool is_left_out(size_t layout)
{
	return layout == BALANCED && unit_is_few();
}

static uint32_t *map_file(char *text, const struct rings_keys *keys, uint32_t replicas)
{
	uint32_t *nodes = rings_map_text(text, RING_LAYOUT_RING, keys, replicas);

	free(text);
	return nodes;
}

static void expect_only_its_keys_move(const char *head, const struct rings_keys *keys)
{
	uint32_t *whole = map_file(ring_file(head, NODES, "up"), keys, 1);

	for (unsigned gone = 0; gone < NODES; gone++) {
		uint32_t *left = map_file(ring_file(head, gone, "up"), keys, 1);

		for (size_t i = 0; i < KEYS; i++) {
			uint32_t now = left[i] >= gone ? left[i] + 1 : left[i];

			if (whole[i] != gone)
				assert_int_equal(now, whole[i]);
			else
				assert_int_not_equal(now, gone);
		}
		free(left);
	}
	free(whole);
}

static void test_ring__removing_a_node_moves_only_its_keys(void **state)
{
	struct rings_keys keys = rings_keys_make(KEYS);

	(void)state;
	for (size_t layout = 0; layout < MINIMAL; layout++)
		if (!is_left_out(layout))
			expect_only_its_keys_move(heads[layout], &keys);
	rings_keys_release(&keys);
}

static void test_ring__raising_a_weight_moves_keys_only_to_that_node(void **state)
{
	struct rings_keys keys = rings_keys_make(KEYS);

	(void)state;
	for (size_t layout = 0; layout < MINIMAL; layout += is_left_out(layout + 1) ? 2 : 1) {
		uint32_t *before = map_file(ring_file(heads[layout], NODES, "up"), &keys, 1);
		char *text = ring_file(heads[layout], NODES, "up");
		uint32_t *after;
		size_t moved = 0;

		*(strstr(text, "node n4 weight=2") + strlen("node n4 weight=")) = '4';
		after = map_file(text, &keys, 1);
		for (size_t i = 0; i < KEYS; i++) {
			assert_true(after[i] == before[i] || after[i] == 4);
			moved += after[i] != before[i];
		}
		assert_true(moved > 0);
		free(before);
		free(after);
	}
	rings_keys_release(&keys);
}

static void test_ring__the_order_of_the_nodes_changes_nothing(void **state)
{
	static const char *const orders[] = {
		"node a weight=2 zone=x\nnode b\nnode c weight=3 zone=x/y\nnode d zone=z\n",
		"node d zone=z\nnode c weight=3 zone=x/y\nnode b\nnode a weight=2 zone=x\n",
		"node c weight=3 zone=x/y\nnode a weight=2 zone=x\nnode d zone=z\nnode b\n",
	};
	static const unsigned places[][4] = { { 0, 1, 2, 3 }, { 3, 2, 1, 0 }, { 1, 3, 0, 2 } };
	struct rings_keys keys = rings_keys_make(KEYS);
	char text[200];

	(void)state;
	for (size_t layout = 0; layout < ORDERLESS; layout += is_left_out(layout + 1) ? 2 : 1) {
		uint32_t *wanted = NULL;

		for (size_t order = 0; order < ARRAY_COUNT(orders); order++) {
			uint32_t *nodes;

			(void)snprintf(text, sizeof(text), "%s%s", heads[layout], orders[order]);
			nodes = rings_map_text(text, RING_LAYOUT_RING, &keys, REPLICAS);
			if (order == 0)
				wanted = nodes;
			for (size_t i = 0; i < KEYS * (size_t)REPLICAS; i++)
				assert_int_equal(nodes[i], places[order][wanted[i]]);
			if (order > 0)
				free(nodes);
		}
		free(wanted);
	}
	rings_keys_release(&keys);
}

/* Build the ring file for a layout. The jump layout has no weights, so it needs its own text. */
static char *layout_file(size_t which, const char *state_of_last)
{
	struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);

	if (which < LAYOUTS - 1)
		return ring_file(heads[which], NODES, state_of_last);
	buf_add_str(&text, "hashring 1\nlayout jump\n");
	for (unsigned i = 0; i < NODES; i++)
		buf_addf(&text, "node n%u state=%s\n", i, i == NODES - 1 ? state_of_last : "up");
	return buf_detach(&text, NULL);
}

static void test_ring__replicas_are_distinct_nodes(void **state)
{
	enum {
		MANY = NODES
	};
	struct rings_keys keys = rings_keys_make(2000);

	(void)state;
	for (size_t layout = 0; layout < LAYOUTS; layout += is_left_out(layout + 1) ? 2 : 1) {
		uint32_t *nodes = map_file(layout_file(layout, "up"), &keys, MANY);

		for (size_t i = 0; i < keys.count; i++) {
			uint32_t seen = 0;

			for (size_t j = 0; j < MANY; j++)
				seen |= (uint32_t)1 << nodes[i * MANY + j];
			assert_int_equal(seen, ((uint32_t)1 << NODES) - 1);
		}
		free(nodes);
	}
	rings_keys_release(&keys);
}

static void test_ring__the_first_replica_is_the_owner(void **state)
{
	struct rings_keys keys = rings_keys_make(KEYS);

	(void)state;
	for (size_t layout = 0; layout < LAYOUTS; layout += is_left_out(layout + 1) ? 2 : 1) {
		uint32_t *owners = map_file(layout_file(layout, "up"), &keys, 1);
		uint32_t *nodes = map_file(layout_file(layout, "up"), &keys, REPLICAS);

		for (size_t i = 0; i < KEYS; i++)
			assert_int_equal(nodes[i * REPLICAS], owners[i]);
		free(owners);
		free(nodes);
	}
	rings_keys_release(&keys);
}

static void test_ring__keys_of_a_node_that_is_down_go_to_their_second_replica(void **state)
{
	static const char *const states[] = { "down", "drain" };
	struct rings_keys keys = rings_keys_make(KEYS);

	(void)state;
	for (size_t layout = 0; layout < LAYOUTS; layout += is_left_out(layout + 1) ? 2 : 1) {
		uint32_t *up = map_file(layout_file(layout, "up"), &keys, 2);

		for (size_t s = 0; s < 2; s++) {
			uint32_t *down = map_file(layout_file(layout, states[s]), &keys, 1);

			for (size_t i = 0; i < KEYS; i++)
				assert_int_equal(down[i], up[2 * i] == NODES - 1 ? up[2 * i + 1]
										 : up[2 * i]);
			free(down);
		}
		free(up);
	}
	rings_keys_release(&keys);
}

/* Use keys of every length from 0 to 300, with random bytes. */
static void test_ring__the_batch_size_does_not_affect_placement(void **state)
{
	enum {
		COUNT = 301
	};
	uint64_t random = unit_seed(81);
	struct span keys[COUNT];
	uint32_t single[COUNT * REPLICAS], grouped[COUNT * REPLICAS];
	char bytes[COUNT];

	(void)state;
	for (size_t i = 0; i < COUNT; i++) {
		bytes[i] = (char)unit_random(&random);
		keys[i] = span_of(bytes, i);
	}
	for (size_t layout = 0; layout < LAYOUTS; layout += is_left_out(layout + 1) ? 2 : 1) {
		char *text = layout_file(layout, "up");
		struct ring *ring = rings_parse(text, RING_LAYOUT_RING, REPLICAS);

		for (size_t i = 0; i < COUNT; i++)
			ring_map(ring, &keys[i], 1, &single[i * REPLICAS]);
		for (size_t group = 2; group <= COUNT; group++) {
			for (size_t at = 0; at < COUNT; at += group)
				ring_map(ring, &keys[at], COUNT - at < group ? COUNT - at : group,
					 &grouped[at * REPLICAS]);
			assert_memory_equal(grouped, single, sizeof(single));
		}
		ring_free(ring);
		free(text);
	}
}

static void test_ring__keys_are_distributed_in_proportion_to_weight(void **state)
{
	enum {
		COUNT = 200000
	};
	static const char *const many[] = { "vnodes 4096\n", "layout rendezvous\n", "layout tree\n",
					    "layout maglev\n", "layout balanced\n" };
	struct rings_keys keys = rings_keys_make(COUNT);
	char text[200];

	(void)state;
	for (size_t layout = 0; layout < (unit_is_few() ? 1 : ARRAY_COUNT(many)); layout++) {
		size_t counts[4] = { 0 };
		uint32_t *nodes;

		(void)snprintf(text, sizeof(text),
			       "hashring 1\n%snode a\nnode b weight=2\nnode c weight=5\n"
			       "node d weight=0\n",
			       many[layout]);
		nodes = rings_map_text(text, RING_LAYOUT_RING, &keys, 1);
		for (size_t i = 0; i < COUNT; i++)
			counts[nodes[i]]++;
		assert_in_range(counts[0], COUNT / 8 * 90 / 100, COUNT / 8 * 110 / 100);
		assert_in_range(counts[1], COUNT / 4 * 90 / 100, COUNT / 4 * 110 / 100);
		assert_in_range(counts[2], COUNT / 8 * 5 * 90 / 100, COUNT / 8 * 5 * 110 / 100);
		assert_int_equal(counts[3], 0);
		free(nodes);
	}
	rings_keys_release(&keys);
}

static void test_ring__points_match_their_definition(void **state)
{
	static const char *const labels[] = { "n0", "other" };
	struct ring *ring = rings_parse("hashring 1\nseed 9\nvnodes 5\nnode n0 weight=3\n"
					"node n1 weight=2 name=other\n",
					RING_LAYOUT_RING, 1);
	char text[32];

	(void)state;
	assert_int_equal(ring_point_count(ring, 0), 15);
	assert_int_equal(ring_point_count(ring, 1), 10);
	for (uint32_t node = 0; node < 2; node++)
		for (unsigned i = 0; i < ring_point_count(ring, node); i++) {
			int n = snprintf(text, sizeof(text), "%s%c%u", labels[node], '\0', i);
			uint64_t point = xxh3(span_of(text, (size_t)n), 9);

			assert_true(ring_point_at(ring, point) == point);
		}
	ring_free(ring);
}

/* Compare the point and the node of each key with a linear scan of all points. */
static void test_ring__a_key_belongs_to_the_first_point_at_or_above_its_hash(void **state)
{
	enum {
		POINTS = 60
	};
	struct ring *ring =
		rings_parse("hashring 1\nvnodes 20\nnode a\nnode b\nnode c\n", RING_LAYOUT_RING, 1);
	struct rings_keys keys = rings_keys_make(KEYS);
	uint32_t *nodes = rings_map(ring, &keys, 1);
	uint64_t points[POINTS];

	(void)state;
	for (unsigned p = 0; p < POINTS; p++) {
		char text[16];
		int n = snprintf(text, sizeof(text), "%c%c%u", 'a' + (int)p / 20, '\0', p % 20);

		points[p] = xxh3(span_of(text, (size_t)n), 0);
	}
	for (size_t i = 0; i < KEYS; i++) {
		uint64_t hash = ring_hash_key(ring, keys.spans[i]), nearest = UINT64_MAX;
		unsigned owner = POINTS;

		for (unsigned p = 0; p < POINTS; p++) /* the distance wraps around */
			if (points[p] - hash <= nearest) {
				nearest = points[p] - hash;
				owner = p / 20;
			}
		assert_int_equal(nodes[i], owner);
		assert_true(ring_point_at(ring, hash) == hash + nearest);
	}
	free(nodes);
	ring_free(ring);
	rings_keys_release(&keys);
}

/* ring_map_some() scans all points for the first four keys, and uses the full ring afterward. */
static void test_ring__lazy_lookups_match_the_full_ring(void **state)
{
	static const char *const settings[] = { "", "hash md5\n", "layout ketama\n",
						"layout balanced\n" };
	struct rings_keys keys = rings_keys_make(12);
	char text[300];

	(void)state;
	for (size_t i = 0; i < (unit_is_few() ? 3 : 4) * (size_t)REPLICAS; i++) {
		uint32_t replicas = (uint32_t)i % REPLICAS + 1, *wanted, nodes[REPLICAS];
		struct ring_spec spec;

		(void)snprintf(text, sizeof(text),
			       "hashring 1\n%snode a\nnode b weight=3\nnode c state=down\n"
			       "node d\nnode e weight=0\nnode f weight=2\n",
			       settings[i / REPLICAS]);
		spec = rings_spec(text, RING_LAYOUT_RING);
		wanted = rings_map_text(text, RING_LAYOUT_RING, &keys, replicas);
		for (size_t first = 0; first < keys.count; first += 6) {
			struct ring *ring;

			assert_int_equal(ring_begin(&ring, &spec, replicas, NULL), 0);
			for (size_t k = first; k < first + 6; k++) {
				ring_map_some(ring, &spec, &keys.spans[k], 1, nodes);
				assert_memory_equal(nodes, &wanted[k * replicas],
						    replicas * sizeof(*nodes));
			}
			ring_free(ring);
		}
		free(wanted);
		ring_spec_release(&spec);
	}
	rings_keys_release(&keys);
}

static void test_ring__lazy_lookups_also_break_ties_by_label(void **state)
{
	/* Both labels have the same CRC-32, and therefore the same points. */
	static const char *const texts[] = {
		"hashring 1\nhash crc32\nnode plumless\nnode buckeroo\n",
		"hashring 1\nhash crc32\nnode buckeroo\nnode plumless\n"
	};

	(void)state;
	for (uint32_t i = 0; i < 2; i++) {
		struct ring_spec spec = rings_spec(texts[i], RING_LAYOUT_RING);
		struct span keys[5] = { SPAN_LITERAL("a"), SPAN_LITERAL("b"), SPAN_LITERAL("c"),
					SPAN_LITERAL("d"), SPAN_LITERAL("e") };
		struct ring *ring;

		for (size_t count = 1; count <= 5; count += 4) {
			uint32_t nodes[10];

			assert_int_equal(ring_begin(&ring, &spec, 2, NULL), 0);
			ring_map_some(ring, &spec, keys, count, nodes);
			for (size_t k = 0; k < count; k++) {
				assert_int_equal(nodes[2 * k], 1 - i);
				assert_int_equal(nodes[2 * k + 1], i);
			}
			ring_free(ring);
		}
		ring_spec_release(&spec);
	}
}
