/*
 * Digests of many texts at once, a text in each lane of the vectors: one kernel for each
 * instruction set, compiled from the template codec/hash/lanes.h. Used by codec/hash/md5,
 * codec/hash/blake3, codec/digest/digest_many and their tests.
 */
#ifndef CODEC_HASH_LANES_KERNEL_H
#define CODEC_HASH_LANES_KERNEL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "codec/hash/blake3.h"
#include "codec/hash/md5.h"

enum {
	LANES_MAX = 32,
	LANES_STATE_WORDS = 8, /* SHA-1 and MD5 use the first five and four */
	LANES_BLOCK_BYTES = 64
};

/* The chaining values of one text. */
struct lanes_state {
	uint32_t words[LANES_STATE_WORDS];
};

/* Adds `count` blocks of each text to its state. */
typedef void lanes_add(struct lanes_state *states, const char *const *texts, size_t count);

/* Texts of BLAKE3 of the same size that lie behind each other, one a lane. */
struct blake3_texts {
	const char *texts;
	size_t stride; /* bytes of each: a whole chunk, or two values */
	bool are_chunks;
	uint64_t counter; /* of the first chunk; 0 for values */
};

struct lanes_kernel {
	const char *name; /* of the instruction set */
	unsigned lanes; /* 4, 8 or 16 */
	unsigned md5_lanes; /* twice as many: MD5 has few steps that can be done at the same time */
	lanes_add *sha256, *sha1, *md5;
	lanes_add *sha256_mixed; /* or NULL; needs the SHA instructions too */
	/* md5_lanes keys of at most MD5_SHORT_BYTES each. */
	void (*md5_short)(const struct span *keys, struct md5 *results);
	void (*blake3)(const struct blake3_texts *texts, struct blake3_value *results);
};

extern const struct lanes_kernel lanes_generic, lanes_avx2, lanes_avx512;

/* The index-th kernel that may be used here, best first; NULL behind the last one. */
const struct lanes_kernel *lanes_kernel(unsigned index);

/* The same as md5_batch and blake3_new, with one of them. */
void md5_batch_with(const struct lanes_kernel *kernel, const struct span *keys, size_t count,
		    struct md5 *results);
struct blake3 *blake3_new_with(const struct lanes_kernel *kernel);

#endif
