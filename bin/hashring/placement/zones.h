/*
 * Groups nodes by zone, and implements --spread, which places the replicas of a key in different
 * zones.
 */
#ifndef HASHRING_PLACEMENT_ZONES_H
#define HASHRING_PLACEMENT_ZONES_H

#include <stdint.h>

#include "base/err.h"
#include "base/exit.h"
#include "collections/map.h"
#include "bin/hashring/placement/loaded_ring.h"

enum {
	ZONES_NONE = UINT32_MAX
};

/* The zones of a ring, numbered in the order of their first nodes. */
struct zones {
	uint32_t count, node_count;
	uint32_t *of; /* each node's zone, or ZONES_NONE */
	struct map names; /* private: maps a name to its number */
};

/* Number the zones of spec, which is not retained. Release z with zones_release. */
void zones_init(struct zones *z, const struct ring_spec *spec);
void zones_release(struct zones *z);

/* Return the name of a zone. It is valid until zones_release. */
const char *zones_name(const struct zones *z, uint32_t zone);

/* Return the number of the zone with this name, or ZONES_NONE. name may be NULL. */
uint32_t zones_find(const struct zones *z, const char *name);

/*
 * Given a value for each node, return the sum for each zone. The caller frees the array with
 * mem_free.
 */
double *zones_sum(const struct zones *z, const double *values);

/*
 * Modify the loaded ring, for which loaded_ring_wants_zones is true, so that its replicas are
 * spread across zones. Return the number of zones that receive keys. Return -EINVAL if the ring has
 * only one replica, an active node has no zone, the rule cannot be met, or the layout does not
 * support zones.
 */
[[nodiscard]] int zones_try_spread(const struct loaded_ring *loaded, struct err *err);

/*
 * Call zones_try_spread, and warn if replicas must share a zone. On failure, log an error and
 * return EXIT_USAGE. name identifies the ring in messages, or is NULL.
 */
enum exit_code zones_spread(const struct loaded_ring *loaded, const char *name);

/*
 * Return true if replicas must not be placed without a rule, because the nodes are in several
 * zones, and the layout can either use or ignore them. A layout that reproduces another program
 * places replicas as that program does.
 */
bool zones_need_rule(const struct ring_spec *spec);

#endif
