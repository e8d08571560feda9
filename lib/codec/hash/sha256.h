/*
 * A built-in SHA-256 (FIPS 180-4) for short messages such as heartbeats. libcrypto is equally fast,
 * but its load time and memory use are too high for a short invocation or an idle monitor. Use
 * codec/digest/digest for files.
 *
 *	struct sha256 s = sha256_start(sha256_kernel());
 *	sha256_add(&s, piece);
 *	sha256_end(&s, sum);
 */
#ifndef CODEC_HASH_SHA256_H
#define CODEC_HASH_SHA256_H

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"

enum {
	SHA256_BYTES = 32,
	SHA256_BLOCK_BYTES = 64
};

/* A kernel: add `count` 64-byte blocks to a state. */
typedef void sha256_fn(uint32_t state[static 8], const uint8_t *blocks, size_t count);

/* Return the fastest kernel for this processor. */
sha256_fn *sha256_kernel(void);

/* Add blocks with the kernel that runs on every processor. */
void sha256_portable(uint32_t state[static 8], const uint8_t *blocks, size_t count);

/* Add `count` blocks to each of two states in parallel. This requires cpu_has(CPU_SHA). */
void sha256_add_two(uint32_t *const states[static 2], const uint8_t *const texts[static 2],
		    size_t count);

/* A hash in progress. It can be copied to hash several messages with a common prefix. */
struct sha256 {
	sha256_fn *kernel;
	uint32_t state[8];
	uint64_t size; /* bytes added so far */
	uint8_t block[SHA256_BLOCK_BYTES]; /* private: the incomplete last block */
};

/* Return the initial state for a hash that uses `kernel`. */
struct sha256 sha256_start(sha256_fn *kernel);

/* Add the next bytes of the message. */
void sha256_add(struct sha256 *s, struct span bytes);

/* Write the digest. To reuse s, assign it the result of sha256_start again. */
void sha256_end(struct sha256 *s, uint8_t sum[static SHA256_BYTES]);

#endif
