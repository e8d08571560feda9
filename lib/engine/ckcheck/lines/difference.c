/*
 * Builds a struct difference from the result of hashing a file. `ckcheck update` keeps one in
 * memory for each file that is not in the manifest or does not match its checksum there, until it
 * has classified the file as new, moved, edited or corrupt.
 *
 * In the first update of a large tree, every file is new and needs such a struct. To save memory, a
 * file's digests (one per hash algorithm) are therefore stored back to back, without padding.
 */
#include "engine/ckcheck/lines/difference.h"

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

bool difference_matches(const struct difference *d, const struct manifest_edit *lines, size_t index)
{
	bool is_compared = false;

	do {
		const struct manifest_edit_line *l = &lines->items[index];
		uint32_t alg = manifest_edit_alg_of(lines, l) & d->algs;

		if (alg != 0 &&
		    memcmp(difference_digest(d, alg), l->digest.data, l->digest.len) != 0)
			return false;
		is_compared |= alg != 0;
		index = l->next; /* the next line with the same name, or 0 */
	} while (index != 0);
	return is_compared;
}

bool difference_is_link(const struct difference *d, const struct manifest_edit *lines, size_t index)
{
	const struct manifest_edit_line *l = &lines->items[index];
	struct stat listed, own;

	if (l->state != LINE_KEPT || (d->line != NO_LINE && lines->items[d->line].first == index))
		return false;
	return subtree_stat_regular(&lines->tree, l->name, &listed) == 0 &&
	       listed.st_ino == d->stamp.inode &&
	       subtree_stat_regular(&lines->tree, d->path, &own) == 0 &&
	       own.st_dev == listed.st_dev;
}
