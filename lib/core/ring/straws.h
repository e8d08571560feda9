/*
 * Layouts without points: each node draws a straw for each key, and the shortest has it.
 * `rendezvous` draws once among all nodes (Thaler and Ravishankar, 1998); `tree` draws at each
 * level of the zones, as CRUSH does in its straw2 buckets (Weil et al., 2006). Used by
 * core/ring/ring alone.
 */
#ifndef CORE_RING_STRAWS_H
#define CORE_RING_STRAWS_H

#include <stdbool.h>
#include <stdint.h>

#include "core/ring/spec.h"

struct straws;

/* takes_keys is by node. */
struct straws *straws_new(const struct ring_spec *spec, const bool *takes_keys);
void straws_free(struct straws *s); /* NULL is fine */

/*
 * For rendezvous: replicas in different zones, of which `zones` has one by node. Where there are
 * fewer zones than replicas, a zone has a second one only when each has its first.
 */
void straws_spread(struct straws *s, const uint32_t *zones, uint32_t node_count);

/*
 * The nodes of the hash, the owner first; so many take keys. A zone has a second node of them only
 * where each zone of the tree has one, or none that takes keys.
 */
void straws_nodes(const struct straws *s, uint64_t hash, uint32_t count, uint32_t *nodes);

#endif
