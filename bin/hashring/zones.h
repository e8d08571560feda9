/*
 * Implements --spread, which places the replicas of a key in different zones.
 */
#ifndef HASHRING_ZONES_H
#define HASHRING_ZONES_H

#include <stdbool.h>
#include <stdint.h>

#include "ring_load.h"

enum zones_rule {
	ZONES_PREFERRED, /* with too few zones, warn and let replicas share a zone */
	ZONES_STRICT /* with too few zones, fail */
};

/* The arguments of --spread, indexed by enum zones_rule and terminated by NULL. */
extern const char *const zones_rule_names[];

/*
 * Modify the loaded ring so that replicas are spread across zones. Log an error and return
 * EXIT_USAGE if replicas is less than 2, an active node has no zone, the rule cannot be met, or the
 * layout does not support zones.
 */
enum exit_code zones_spread(const struct loaded_ring *loaded, uint32_t replicas,
			    enum zones_rule rule);

#endif
