/*
 * xxHash: XXH3 with 64 and 128 bits, XXH64 and XXH32, whole or in pieces. Not for adversaries:
 * anyone can make collisions.
 */
#ifndef CODEC_HASH_XXH_H
#define CODEC_HASH_XXH_H

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"

uint64_t xxh3(struct span bytes, uint64_t seed);
uint64_t xxh64(struct span bytes, uint64_t seed);

/* hashes[i] is that of keys[i]. */
void xxh3_batch(const struct span *keys, size_t count, uint64_t seed, uint64_t *hashes);
void xxh64_batch(const struct span *keys, size_t count, uint64_t seed, uint64_t *hashes);

/*
 * XXH3 with seed 0 of keys of one length, each `step` bytes behind the one before: faster than a
 * batch.
 */
void xxh3_rows(const char *first, size_t step, size_t len, size_t count, uint64_t *hashes);

enum xxh_kind {
	XXH_3,
	XXH_64,
	XXH_32
};

/* One of them over pieces, seed 0. */
struct xxh;
struct xxh *xxh_new(enum xxh_kind kind);
void xxh_add(struct xxh *x, struct span bytes);
uint64_t xxh_value(const struct xxh *x);

/* XXH128, which XXH3 gives too: the low half, and the high one in *high. */
uint64_t xxh_value_128(const struct xxh *x, uint64_t *high);

void xxh_reset(struct xxh *x);
void xxh_free(struct xxh *x); /* NULL is fine */

#endif
