/*
 * SHA-256 (FIPS 180-4), without the time that libcrypto takes to load.
 * Use codec/digest/digest for files.
 *
 *	struct sha256 s = sha256_start();
 *	sha256_add(&s, piece);
 *	sha256_end(&s, sum);
 */
#ifndef CODEC_HASH_SHA256_H
#define CODEC_HASH_SHA256_H

#include <nettle/sha2.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"

enum {
	SHA256_BYTES = 32,
	SHA256_BLOCK_BYTES = 64
};

/* Add `count` 64-byte blocks to a state. */
void sha256_add_blocks(uint32_t state[static 8], const uint8_t *blocks, size_t count);

/* Add `count` blocks to each of two states in parallel. This requires cpu_has(CPU_SHA). */
void sha256_add_two(uint32_t *const states[static 2], const uint8_t *const texts[static 2],
		    size_t count);

/* A hash in progress. It can be copied to hash several messages with a common prefix. */
struct sha256 {
	struct sha256_ctx context;
};

/* Load the library of these functions now, or exit (see os/required_library.h). */
void sha256_load(void);

/* Return the initial state. */
struct sha256 sha256_start(void);

/* Add the next bytes of the message. */
void sha256_add(struct sha256 *s, struct span bytes);

/* Write the digest. To reuse s, assign it the result of sha256_start again. */
void sha256_end(struct sha256 *s, uint8_t sum[static SHA256_BYTES]);

#endif
