/*
 * SHA-256 (FIPS 180-4) for short messages, such as heartbeats: libcrypto is as fast, but takes
 * longer to load, and more memory, than a short call or an idle monitor has. Files are summed by
 * codec/digest/digest.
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

/* Adds whole blocks to a state. */
typedef void sha256_fn(uint32_t state[static 8], const uint8_t *blocks, size_t count);

/* The fastest of this processor, and the one that every processor has. */
sha256_fn *sha256_kernel(void);
void sha256_portable(uint32_t state[static 8], const uint8_t *blocks, size_t count);

/*
 * The same for two texts at once; only where the processor has SHA instructions (codec/accel/cpu).
 */
void sha256_add_two(uint32_t *const states[static 2], const uint8_t *const texts[static 2],
		    size_t count);

/* May be copied, to go on from the same state with different ends. */
struct sha256 {
	sha256_fn *kernel;
	uint32_t state[8];
	uint64_t size; /* so far */
	uint8_t block[SHA256_BLOCK_BYTES]; /* private: what is no whole block yet */
};

struct sha256 sha256_start(sha256_fn *kernel);
void sha256_add(struct sha256 *s, struct span bytes);

/* After this it must be started again. */
void sha256_end(struct sha256 *s, uint8_t sum[static SHA256_BYTES]);

#endif
