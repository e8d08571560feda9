/*
 * The hash is a polynomial over the bytes of the address, modulo a small prime.
 */
#include "core/ring/ip_hash.h"

#include "core/ring/balance.h"

#include "base/banned.h"

enum {
	START = 89,
	MULTIPLIER = 113,
	MODULUS = 6271,
	IPV4_HASHED_BYTES = 3
};

struct ip_hash ip_hash_begin(struct span address)
{
	struct ip_hash h = { .hash = START };

	h.size = balance_parse_address(address, h.bytes);
	for (size_t i = 0; h.size == 0 && i < IPV4_HASHED_BYTES && i < address.len; i++)
		h.bytes[i] = (uint8_t)address.data[i];
	if (h.size < sizeof(h.bytes))
		h.size = IPV4_HASHED_BYTES;
	return h;
}

uint32_t ip_hash_next(struct ip_hash *h)
{
	for (size_t i = 0; i < h->size; i++)
		h->hash = (h->hash * MULTIPLIER + h->bytes[i]) % MODULUS;
	return h->hash;
}
