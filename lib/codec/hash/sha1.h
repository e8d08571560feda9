/*
 * A built-in SHA-1 (RFC 3174) for short inputs that must be hashed without libcrypto, such as the
 * points of a hash ring. Use codec/digest/digest for files.
 */
#ifndef CODEC_HASH_SHA1_H
#define CODEC_HASH_SHA1_H

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"

/* Compute the digest of text as five words. In big-endian order, they form the usual 20 bytes. */
void sha1(struct span text, uint32_t words[static 5]);

/* Compress `count` 64-byte blocks into state. The caller initializes state and pads the input. */
void sha1_add_blocks(uint32_t state[static 5], const uint8_t *blocks, size_t count);

#endif
