/*
 * The hashes by which peers place keys, each with the peer's own arithmetic: where memcached's
 * hashes extend the sign of a byte from 0x80 on, so do these, on every processor.
 */
#ifndef CORE_RING_KEY_HASH_H
#define CORE_RING_KEY_HASH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"

enum ring_hash {
	/* 64 bits */
	RING_HASH_XXH3,
	RING_HASH_XXH64,
	RING_HASH_MURMUR3, /* x64, 128 bits: the first half */
	RING_HASH_MD5_64, /* the first eight bytes, big-endian, as its digits are read */
	RING_HASH_SHA1_64, /* the same */
	RING_HASH_CRC32_MIXED, /* mixed once more, because these two leave similar keys together */
	RING_HASH_FNV1A_MIXED,
	RING_HASH_FNV1A,
	RING_HASH_TOKEN, /* as Cassandra, moved up so that its least token is 0 */
	/* 32 bits or fewer */
	RING_HASH_MD5, /* the first four bytes, little-endian */
	RING_HASH_MD5_16, /* its first two bytes, big-endian */
	RING_HASH_FNV1A_16, /* both halves of 32 bits, added without a carry */
	RING_HASH_SLOT, /* 14 bits: CRC-16 of XMODEM modulo 16384, as redis */
	RING_HASH_CRC32, /* as zlib */
	RING_HASH_CRC32_MIDDLE, /* bits 16 to 30 of it, a number below 32768 */
	RING_HASH_CRC16, /* of memcached clients, whose upper 16 bits are not cleared */
	RING_HASH_ONE_AT_A_TIME,
	RING_HASH_FNV1_32,
	RING_HASH_FNV1A_32,
	RING_HASH_FNV1_64, /* the lower half */
	RING_HASH_FNV1A_64, /* the lower half */
	RING_HASH_MURMUR, /* MurmurHash2, the seed made from the length */
	RING_HASH_JENKINS, /* lookup3 */
	RING_HASH_HSIEH, /* SuperFastHash, from 0 on */
	RING_HASH_SDBM,
	RING_HASH_DJB2,
	RING_HASH_WT6,
	RING_HASH_ADDRESS, /* haproxy's "balance source"; SDBM for a key that is no IP address */
	RING_HASH_NUMBER /* the number with which the key begins */
};

/* How many bits a hash has: 64, 32, 16 or 14. */
unsigned key_hash_bits(enum ring_hash hash);

/* One of those with at most 32 bits. */
uint32_t key_hash32(enum ring_hash hash, struct span key);

/* XXH3, XXH64 and MurmurHash3 have one. */
bool key_hash_has_seed(enum ring_hash hash);

/*
 * hashes[i] is that of keys[i], moved up so that its first bit is bit 63. The seed is 0 where the
 * hash has none.
 */
void key_hash_batch(enum ring_hash hash, uint64_t seed, const struct span *keys, size_t count,
		    uint64_t *hashes);

/* haproxy's second step over a hash ("avalanche"), which also makes its points. */
uint32_t key_hash_avalanche(uint32_t hash);

#endif
