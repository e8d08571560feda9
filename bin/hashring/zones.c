/*
 * Converts zone names to the numbers that ring_spread expects. A node without a zone is an error,
 * because its failure domain is unknown.
 */
#include "zones.h"

#include "base/mem.h"
#include "collections/map.h"
#include "os/log.h"

#include "base/banned.h"

const char *const zones_rule_names[] = {
	[ZONES_PREFERRED] = "zone", [ZONES_STRICT] = "zone=strict", NULL
};

static bool takes_keys(const struct loaded_ring *l, uint32_t node)
{
	return l->spec.nodes[node].state == RING_STATE_UP && ring_point_count(l->ring, node) > 0;
}

/*
 * Store each node's zone number in numbers, skipping nodes that receive no keys. Log an error and
 * return false if any other node has no zone.
 */
static bool number_zones(const struct loaded_ring *l, struct map *zones, uint32_t *numbers)
{
	for (uint32_t i = 0; i < l->spec.node_count; i++) {
		const struct ring_node *n = &l->spec.nodes[i];

		if (!takes_keys(l, i))
			continue;
		if (n->zone == NULL) {
			log_error("--spread: node %s has no zone; hint: add zone=NAME to its "
				  "line in the ring file",
				  n->address);
			return false;
		}
		(void)map_add(zones, span_str(n->zone), zones->count);
		numbers[i] = (uint32_t)*map_find(zones, span_str(n->zone));
	}
	return true;
}

enum exit_code zones_spread(const struct loaded_ring *loaded, uint32_t replicas,
			    enum zones_rule rule)
{
	uint32_t *numbers = mem_zalloc(loaded->spec.node_count, sizeof(*numbers));
	enum exit_code code = EXIT_USAGE;
	struct map zones;

	map_init(&zones, 0);
	if (replicas < 2) {
		log_error("--spread: needs --replicas 2 or more");
	} else if (!number_zones(loaded, &zones, numbers)) {
		/* number_zones has logged the error. */
	} else if (zones.count < replicas && rule == ZONES_STRICT) {
		log_error("--spread: %u replicas need as many zones, but only %zu receive%s "
			  "keys",
			  replicas, zones.count, zones.count == 1 ? "s" : "");
	} else if (ring_spread(loaded->ring, &loaded->spec, numbers, (uint32_t)zones.count) < 0) {
		log_error("--spread: not supported by layout %s; hint: use layout ring or "
			  "balanced",
			  ring_layout_names[loaded->spec.layout]);
	} else {
		code = EXIT_YES;
		if (zones.count < replicas)
			log_warning("only %zu zone%s for %u replicas: some replicas share a "
				    "zone",
				    zones.count, zones.count == 1 ? "" : "s", replicas);
	}
	map_release(&zones);
	mem_free(numbers);
	return code;
}
