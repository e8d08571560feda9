/*
 * Digests by name, computed over pieces. Most SHA, MD5 and BLAKE2 come from OpenSSL's libcrypto,
 * loaded when the first of them is opened; CRCs, XXH3, BLAKE3 and, where the processor has
 * instructions for it, SHA-256 are built in.
 *
 *	r = digest_open(&d, DIGEST_SHA256, &err);
 *	digest_add(d, piece);
 *	digest_end(d, bytes);            // and ready for the next one
 *	digest_free(d);
 *
 * Each digest belongs to one thread at a time.
 */
#ifndef CODEC_DIGEST_DIGEST_H
#define CODEC_DIGEST_DIGEST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/span.h"
#include "codec/hash/blake3.h"

enum {
	LIMIT_DIGEST_BYTES = 64 /* the longest digest */
};

enum digest_id {
	DIGEST_SHA256,
	DIGEST_SHA512,
	DIGEST_SHA1,
	DIGEST_MD5,
	DIGEST_BLAKE2B, /* 512 bits, as b2sum */
	DIGEST_CRC32,
	DIGEST_CRC32C,
	DIGEST_XXH3, /* 64 bits, as xxhsum -H3 */
	DIGEST_BLAKE3, /* 256 bits, as b3sum */
	DIGEST_XXH64,
	DIGEST_XXH128, /* as xxhsum -H2 */
	DIGEST_XXH32, /* as xxhsum -H0 */
	DIGEST_SHA224,
	DIGEST_SHA384,
	DIGEST_COUNT,
};

struct digest_alg {
	const char *name; /* as options have it: "sha256" */
	const char *tag; /* as tagged manifests have it: "SHA256" */
	size_t size; /* bytes of the result */
	bool needs_tag; /* without one it would be taken for another algorithm */
};

/* What is known of one algorithm. */
const struct digest_alg *digest_alg(enum digest_id id);

/* All names in the order of the ids, ended by NULL: the choices of an option. */
extern const char *const digest_names[];

struct digest;

/*
 * Ready for the first piece. -ELIBACC when libcrypto is needed and not installed. Free it with
 * digest_free.
 */
int digest_open(struct digest **out, enum digest_id id, struct err *err)
	__attribute__((warn_unused_result));

void digest_add(struct digest *d, struct span bytes);

/*
 * A part of a large text, read by one of several threads. digest_prepare does on any of them what
 * can be done before the part's turn: all for CRCs and, but for the last part, for BLAKE3. Parts
 * have the same size, the last one fewer bytes. digest_add_part adds the parts in order; it
 * reads the bytes of the last one, and those of all where the digest is serial.
 */
enum {
	DIGEST_PART_BYTES = BLAKE3_PART_BYTES_MAX, /* at most, or a smaller power of two */
	DIGEST_PART_BYTES_MIN = BLAKE3_PART_BYTES_MIN
};

struct digest_part {
	struct span bytes;
	uint64_t offset; /* where they begin */
	bool is_last;
	uint32_t crc; /* private */
	struct blake3_value blake3; /* private */
};

void digest_prepare(enum digest_id id, struct digest_part *part);
void digest_add_part(struct digest *d, const struct digest_part *part);

/* Whether digest_prepare has nothing to do for it. */
bool digest_is_serial(enum digest_id id);

/* Writes digest_alg(id)->size bytes and starts anew; -EIO when the library fails. */
int digest_end(struct digest *d, uint8_t result[static LIMIT_DIGEST_BYTES])
	__attribute__((warn_unused_result));

/* Forgets what was added. */
void digest_reset(struct digest *d);

/* NULL is fine. */
void digest_free(struct digest *d);

#endif
