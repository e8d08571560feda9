/*
 * One-shot and incremental xxHash: XXH3 (64 and 128 bits), XXH64 and XXH32. These hashes are not
 * cryptographic, and an attacker can construct collisions.
 */
#ifndef CODEC_HASH_XXH_H
#define CODEC_HASH_XXH_H

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"

/* Return the 64-bit XXH3 or the XXH64 of bytes. */
uint64_t xxh3(struct span bytes, uint64_t seed);
uint64_t xxh64(struct span bytes, uint64_t seed);

/* Set hashes[i] to the hash of keys[i]. */
void xxh3_batch(const struct span *keys, size_t count, uint64_t seed, uint64_t *hashes);
void xxh64_batch(const struct span *keys, size_t count, uint64_t seed, uint64_t *hashes);

enum xxh_kind {
	XXH_3,
	XXH_64,
	XXH_32
};

/* The state of an incremental hash with seed 0. */
struct xxh;

/* Create a hash state, to be freed with xxh_free. */
struct xxh *xxh_new(enum xxh_kind kind);

/* Add the next bytes of the input. */
void xxh_add(struct xxh *x, struct span bytes);

/* Return the hash of the input so far, without resetting the state. XXH_32 yields 32 bits. */
uint64_t xxh_value(const struct xxh *x);

/* Return the low half of XXH128 and store the high half in *high. The kind must be XXH_3. */
uint64_t xxh_value_128(const struct xxh *x, uint64_t *high);

/* Discard the input added so far. */
void xxh_reset(struct xxh *x);
void xxh_free(struct xxh *x); /* x may be NULL */

#endif
