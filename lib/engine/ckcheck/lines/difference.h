/*
 * Defines the record that `ckcheck update` keeps for each file that is unlisted or does not match
 * its checksum, until the file is classified as new, moved, edited or corrupt.
 */
#ifndef ENGINE_CKCHECK_LINES_DIFFERENCE_H
#define ENGINE_CKCHECK_LINES_DIFFERENCE_H

#include <stddef.h>
#include <stdint.h>

#include "base/assert.h"
#include "engine/ckcheck/lines/manifest_edit.h"
#include "engine/ckcheck/scan/hash_file.h"
#include "engine/ckcheck/state/stamp.h"

#define NO_LINE SIZE_MAX /* line index of an unlisted file */

struct update_job {
	struct hash_job hash;
	struct stamp stamp; /* taken before the file is read */
	int stamp_error; /* 0, or the negative errno that has left the stamp empty */
	bool is_racy; /* the file could still be written without a change in its stamp */
	size_t line;
};

static_assert(offsetof(struct update_job, hash) == 0, "hash_pool requires it");

struct difference {
	const char *path;
	size_t line; /* index of the mismatching line, or NO_LINE */
	struct stamp stamp;
	/* The entry that this file must take along, because its name may get another checksum. */
	const struct origin *origin;
	bool is_racy; /* as in struct update_job */
	bool is_accepted; /* classified, and waiting to replace the checksum of its line */
	bool is_net_loss; /* it has overwritten a listed file, and the archive has one file less */
	uint8_t marks; /* of an unlisted file: its evidence of a copy */
	uint32_t algs;
	const uint8_t *digests; /* one for each bit of algs, lowest first, without padding */
};

/* Return the digest by `alg`, which is one bit of d->algs. */
const uint8_t *difference_digest(const struct difference *d, uint32_t alg);

/* Describe a file that was hashed with `algs`. The result points into `job` and `buffer`. */
struct difference difference_of_job(const struct update_job *job, uint32_t algs,
				    uint8_t buffer[static DIGEST_COUNT * LIMIT_DIGEST_BYTES]);

/*
 * Return whether the file matches the entry whose first line has this index. Only the lines whose
 * algorithms were computed for the file are compared. There must be at least one, and all must
 * match.
 */
bool difference_matches(const struct difference *d, const struct manifest_edit *lines,
			size_t index);

/* Return whether the name of the entry at this index is now another hard link to the file. */
bool difference_is_link(const struct difference *d, const struct manifest_edit *lines,
			size_t index);

#endif
