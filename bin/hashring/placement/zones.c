/*
 * Groups the nodes of a ring by zone, and implements --spread, which places the replicas of a key
 * in different zones.
 *
 * With --spread, a node without a zone is an error, because its failure domain is unknown.
 */
#include "bin/hashring/placement/zones.h"

#include <errno.h>

#include "base/mem.h"
#include "base/num.h"
#include "os/log.h"

#include "base/banned.h"

void zones_init(struct zones *z, const struct ring_spec *spec)
{
	z->node_count = spec->node_count;
	z->of = mem_resize(NULL, spec->node_count, sizeof(z->of[0]));
	map_init(&z->names, 0);
	for (uint32_t i = 0; i < spec->node_count; i++) {
		const char *name = spec->nodes[i].zone;

		if (name != NULL)
			(void)map_add(&z->names, span_str(name), z->names.count); /* may be known */
		z->of[i] = zones_find(z, name);
	}
	z->count = (uint32_t)z->names.count;
}

void zones_release(struct zones *z)
{
	map_release(&z->names);
	mem_free(z->of);
}

const char *zones_name(const struct zones *z, uint32_t zone)
{
	return z->names.entries[zone].key.data;
}

uint32_t zones_find(const struct zones *z, const char *name)
{
	const uint64_t *number = name == NULL ? NULL : map_find(&z->names, span_str(name));

	return number == NULL ? ZONES_NONE : (uint32_t)*number;
}

double *zones_sum(const struct zones *z, const double *values)
{
	double *sums = mem_zalloc((size_t)z->count + 1, sizeof(*sums));

	for (uint32_t i = 0; i < z->node_count; i++)
		if (z->of[i] != ZONES_NONE)
			sums[z->of[i]] += values[i];
	return sums;
}

/*
 * Number the zones of the nodes that receive keys, and store each such node's zone in numbers.
 * Return the number of zones, or -EINVAL if one of these nodes has no zone.
 */
static int number_active_zones(const struct loaded_ring *l, uint32_t *numbers, struct err *err)
{
	struct map zones;
	int r = 0; /* the number of zones so far, or an error that ends the loop */

	map_init(&zones, 0);
	for (uint32_t i = 0; i < l->spec.node_count && r >= 0; i++) {
		const struct ring_node *n = &l->spec.nodes[i];

		if (!loaded_ring_is_active(l, i))
			continue;
		if (n->zone == NULL) {
			r = err_set_hinted(err, -EINVAL,
					   ERR_TEXT("node %s has no zone", n->address),
					   "add zone=NAME to its line in the ring file");
			continue;
		}
		/* A new zone gets the next number, and a known zone keeps its own. */
		(void)map_add(&zones, span_str(n->zone), zones.count);
		numbers[i] = (uint32_t)*map_find(&zones, span_str(n->zone));
		r = (int)zones.count;
	}
	map_release(&zones);
	return r;
}

int zones_try_spread(const struct loaded_ring *loaded, struct err *err)
{
	uint32_t replicas = ring_replicas(loaded->ring), *node_zones;
	int r;

	if (replicas < 2)
		return err_set(err, -EINVAL, "needs --replicas 2 or more");
	node_zones = mem_zalloc(loaded->spec.node_count, sizeof(*node_zones));
	r = number_active_zones(loaded, node_zones, err); /* the number of zones, or an error */
	if (r >= 0 && (uint32_t)r < replicas && loaded->spread == RING_SPREAD_STRICT)
		r = err_set(err, -EINVAL,
			    "%u replicas need as many zones, but only %d receive%s keys", replicas,
			    r, r == 1 ? "s" : "");
	if (r >= 0 && ring_spread(loaded->ring, &loaded->spec, node_zones, (uint32_t)r) < 0)
		r = err_set_hinted(err, -EINVAL,
				   ERR_TEXT("not supported by layout %s",
					    ring_layout_names[loaded->spec.layout]),
				   "use layout ring or balanced");
	mem_free(node_zones);
	return r;
}

enum exit_code zones_spread(const struct loaded_ring *loaded, const char *name)
{
	const char *prefix = name != NULL ? name : "", *colon = name != NULL ? ": " : "";
	uint32_t replicas = ring_replicas(loaded->ring);
	struct err err;
	int zone_count = zones_try_spread(loaded, &err);

	if (zone_count < 0) {
		bool is_from_file =
			loaded->spec.has_spread && (int)loaded->spec.spread == loaded->spread;

		log_error_cause(&err, "%s%s%s", prefix, colon,
				is_from_file ? "spread" : "--spread");
		return EXIT_USAGE;
	}
	if ((uint32_t)zone_count < replicas)
		log_warning("%s%sonly %d zone%s for %u replicas: some replicas share a zone",
			    prefix, colon, zone_count, num_plural((uint64_t)zone_count), replicas);
	return EXIT_YES;
}

bool zones_need_rule(const struct ring_spec *spec)
{
	struct zones zones;
	uint32_t count;

	if (spec->layout != RING_LAYOUT_RING && spec->layout != RING_LAYOUT_BALANCED &&
	    spec->layout != RING_LAYOUT_RENDEZVOUS)
		return false;
	zones_init(&zones, spec);
	count = zones.count;
	zones_release(&zones);
	return count > 1;
}
