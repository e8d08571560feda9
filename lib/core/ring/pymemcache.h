/*
 * Implements the rendezvous hashing of pymemcache's HashClient. A server's score for a key is the
 * 32-bit MurmurHash3 of "HOST:PORT-KEY", and the highest score wins. Internal to core/ring.
 */
#ifndef CORE_RING_PYMEMCACHE_H
#define CORE_RING_PYMEMCACHE_H

#include <stdint.h>

#include "base/span.h"
#include "core/ring/spec.h"

struct pymemcache;

/*
 * Prepare the nodes of spec that are up. spec is not retained. The caller frees the result with
 * pymemcache_free.
 */
struct pymemcache *pymemcache_new(const struct ring_spec *spec);
void pymemcache_free(struct pymemcache *p); /* accepts NULL */

/*
 * Store the count nodes with the highest scores, best first, and return the best score. count must
 * be from 1 to LIMIT_RING_REPLICAS, and at least count nodes must be up.
 */
uint32_t pymemcache_nodes(const struct pymemcache *p, struct span key, uint32_t count,
			  uint32_t *nodes);

#endif
