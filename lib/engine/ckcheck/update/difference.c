/*
 * Builds a struct difference from the result of hashing a file. `ckcheck update` keeps one in
 * memory for each file that is not in the manifest or does not match its checksum there, until it
 * has classified the file as new, moved, edited or corrupt.
 *
 * In the first update of a large tree, every file is new and needs such a struct. To save memory, a
 * file's digests (one per hash algorithm) are therefore stored back to back, without padding.
 */
#include "engine/ckcheck/update/difference.h"

#include <string.h>

#include "base/banned.h"

const uint8_t *difference_digest(const struct difference *d, uint32_t alg)
{
	const uint8_t *digest = d->digests;

	for (uint32_t before = d->algs & (alg - 1); before != 0; before &= before - 1)
		digest += digest_alg((enum digest_id)__builtin_ctz(before))->size;
	return digest;
}

struct difference difference_of_job(const struct update_job *job, uint32_t algs,
				    uint8_t buffer[static DIGEST_COUNT * LIMIT_DIGEST_BYTES])
{
	size_t size = 0;

	for (uint32_t left = algs; left != 0; left &= left - 1) {
		enum digest_id id = (enum digest_id)__builtin_ctz(left);

		memcpy(buffer + size, job->hash.digests[id], digest_alg(id)->size);
		size += digest_alg(id)->size;
	}
	return (struct difference){ .path = job->hash.path,
				    .line = job->line,
				    .stamp = job->stamp,
				    .is_racy = job->is_racy,
				    .algs = algs,
				    .digests = buffer };
}
