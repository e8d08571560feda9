/*
 * Builds a struct difference from the result of hashing a file.
 *
 * An update may keep millions of them, so the digests are stored back to back, without padding.
 */
#include "bin/ckcheck/lines/difference.h"

#include <string.h>

#include "base/banned.h"

const uint8_t *difference_digest(const struct difference *d, uint32_t alg)
{
	const uint8_t *digest = d->digests;

	for (uint32_t before = d->algs & (alg - 1); before != 0; before &= before - 1)
		digest += digest_alg((enum digest_id)__builtin_ctz(before))->size;
	return digest;
}

struct difference difference_of_job(const struct hash_job *job, size_t line,
				    const struct stamp *stamp, uint32_t algs,
				    uint8_t buffer[static DIFFERENCE_DIGESTS_BYTES])
{
	size_t size = 0;

	for (uint32_t left = algs; left != 0; left &= left - 1) {
		enum digest_id id = (enum digest_id)__builtin_ctz(left);

		memcpy(buffer + size, job->digests[id], digest_alg(id)->size);
		size += digest_alg(id)->size;
	}
	return (struct difference){
		.path = job->path, .line = line, .stamp = *stamp, .algs = algs, .digests = buffer
	};
}

bool difference_has_digest(const struct difference *d, struct span digest)
{
	for (uint32_t algs = d->algs; algs != 0; algs &= algs - 1) {
		const size_t size = digest_alg((enum digest_id)__builtin_ctz(algs))->size;

		if (span_equal(span_of(difference_digest(d, algs & -algs), size), digest))
			return true;
	}
	return false;
}
