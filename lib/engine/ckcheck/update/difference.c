/*
 * Builds, from the result of hashing a file, the record that `ckcheck update` keeps for a file that
 * is unlisted or does not match its checksum.
 *
 * The digests are packed without padding to save memory, because the first update of a large tree
 * holds many such records.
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
