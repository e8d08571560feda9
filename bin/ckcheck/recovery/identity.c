/*
 * Decides whether a file's checksums are strong enough for a repair to identify the file's contents
 * by checksum.
 *
 * A manifest may have several lines for one file. The repaired contents must match all of them, so
 * one line with a cryptographic hash is sufficient.
 */
#include "bin/ckcheck/recovery/identity.h"

#include "codec/digest/digest.h"

#include "base/banned.h"

enum {
	/* MD5 and SHA-1 have collisions, but a file cannot be made to match a given digest. */
	CRYPTOGRAPHIC_ALGS = 1 << DIGEST_MD5 | 1 << DIGEST_SHA1 | 1 << DIGEST_SHA224 |
			     1 << DIGEST_SHA256 | 1 << DIGEST_SHA384 | 1 << DIGEST_SHA512 |
			     1 << DIGEST_BLAKE2B | 1 << DIGEST_BLAKE3 | DIGEST_SHA3_ALGS
};

bool identity_algs_are_cryptographic(uint32_t algs)
{
	return algs != 0 && (algs & ~(uint32_t)CRYPTOGRAPHIC_ALGS) == 0;
}

bool identity_is_cryptographic(const struct manifest_edit *edit,
			       const struct manifest_edit_line *line)
{
	size_t index = line->first;

	do {
		const uint32_t algs = edit->items[index].algs | edit->items[index].algs_fallback;

		if (identity_algs_are_cryptographic(algs))
			return true;
		index = edit->items[index].next;
	} while (index != 0);
	return false;
}
