/*
 * The hash of nginx's `ip_hash` directive, which covers the first three bytes of an IPv4 address or
 * all of an IPv6 address. Internal to core/ring.
 */
#ifndef CORE_RING_IP_HASH_H
#define CORE_RING_IP_HASH_H

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"

struct ip_hash {
	uint8_t bytes[16];
	size_t size;
	uint32_t hash;
};

/*
 * Prepare to hash the text of an IP address. The leading bytes of any other key are taken as an
 * IPv4 address, so that shares can be sampled with random keys.
 */
struct ip_hash ip_hash_begin(struct span address);

/* Return the hash for the next attempt to select a server, from 0 to 6270. */
uint32_t ip_hash_next(struct ip_hash *h);

#endif
