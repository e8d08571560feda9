/*
 * SHA-1 (RFC 3174) of short texts, for places that must be computed without libcrypto: the points
 * of a ring. Files are summed by codec/digest/digest.
 */
#ifndef CODEC_HASH_SHA1_H
#define CODEC_HASH_SHA1_H

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"

/* The five words of the digest. */
void sha1(struct span text, uint32_t words[static 5]);

/* Adds whole blocks of 64 bytes to a state. */
void sha1_add_blocks(uint32_t state[static 5], const uint8_t *blocks, size_t count);

#endif
