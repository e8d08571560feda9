/*
 * Consistent hashing with bounded loads (Mirrokni, Thorup and Zadimoghaddam, arXiv:1608.01350):
 * --cap. A node that has its part of the keys so far, times the cap, gets no more: the key goes to
 * the next node that has room. So the answer depends on the keys that came before.
 */
#ifndef HASHRING_FILTER_BOUNDED_H
#define HASHRING_FILTER_BOUNDED_H

#include <stddef.h>
#include <stdint.h>

#include "bin/hashring/ring_load.h"

struct bounded;

/*
 * Replaces the ring, which was made for as many replicas, by one that knows the next nodes of each
 * key. The cap is in thousandths, above 1000. Says what is wrong; *out is then NULL.
 */
enum exit_code bounded_new(struct bounded **out, struct loaded_ring *loaded, uint32_t replicas,
			   uint64_t cap);
void bounded_free(struct bounded *b); /* NULL is fine */

/* As ring_map; the keys are counted. */
void bounded_map(struct bounded *b, const struct span *keys, size_t count, uint32_t *nodes);

/* Tells how many keys are not on their own node. */
void bounded_report(const struct bounded *b);

#endif
