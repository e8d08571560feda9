/*
 * Checks ring_has_failover_order against rings in which nodes are down, for every layout.
 */
#include "core/ring/ring.h"

#include "base/buf.h"
#include "base/limit.h"

#include "unit/rings.h"
#include "unit/unit.h"

enum {
	KEYS = 10000,
	REPLICAS = 3
};

/* Parse count nodes in three zones, with unequal weights if the layout has weights. */
static bool parse_nodes(struct ring_spec *spec, size_t layout, unsigned count)
{
	struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);
	int r = -1;

	for (unsigned weights = 3; weights > 0 && r < 0; weights--) {
		buf_reset(&text);
		buf_addf(&text, "hashring 1\nlayout %s\n", ring_layout_names[layout]);
		for (unsigned i = 0; i < count; i++)
			buf_addf(&text, "node 10.0.0.%u:11211 weight=%u zone=z%u\n", i,
				 1 + i % weights, i % 3);
		r = ring_spec_parse(spec, buf_span(&text), -1, NULL);
	}
	buf_release(&text);
	return r == 0;
}

/* Take down the first nodes of spec, and count their keys that go to another node than listed. */
static size_t count_surprises(struct ring_spec *spec, const struct rings_keys *keys,
			      const uint32_t *lists, uint32_t down)
{
	struct ring *ring;
	uint32_t *owners;
	size_t count = 0;

	for (uint32_t i = 0; i < down; i++)
		spec->nodes[i].state = RING_STATE_DOWN;
	ring = rings_ring(spec, 1);
	owners = rings_map(ring, keys, 1);
	for (size_t i = 0; i < keys->count; i++) {
		const uint32_t *first = &lists[i * REPLICAS], *next = first;

		while (*next < down)
			next++;
		count += next > first && *next != owners[i];
	}
	free(owners);
	ring_free(ring);
	return count;
}

static void check_layout(size_t layout, const struct rings_keys *keys)
{
	static const unsigned sizes[] = { 5, 26 };
	bool is_promised = true;
	size_t surprises = 0;

	for (size_t i = 0; i < ARRAY_COUNT(sizes); i++) {
		struct ring_spec spec;
		struct ring *ring;

		if (!parse_nodes(&spec, layout, sizes[i])) {
			assert_true(ring_is_kafka((enum ring_layout)layout));
			return;
		}
		if (ring_new(&ring, &spec, REPLICAS, NULL) == 0) {
			uint32_t *lists = rings_map(ring, keys, REPLICAS);

			is_promised = ring_has_failover_order(ring);
			for (uint32_t down = 1; down < REPLICAS; down++)
				surprises += count_surprises(&spec, keys, lists, down);
			free(lists);
			ring_free(ring);
		}
		ring_spec_release(&spec);
	}
	print_message("# %s: %zu\n", ring_layout_names[layout], surprises);
	assert_int_equal(is_promised, surprises == 0);
}

static void test_ring_failover__the_order_is_promised_exactly_where_it_holds(void **state)
{
	struct rings_keys keys;

	(void)state;
	keys = rings_keys_make(KEYS);
	for (size_t layout = 0; ring_layout_names[layout] != NULL; layout++)
		check_layout(layout, &keys);
	rings_keys_release(&keys);
}
