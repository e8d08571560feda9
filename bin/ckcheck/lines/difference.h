/*
 * Describes a file that is unlisted or does not match its checksum, until it has been judged.
 */
#ifndef CKCHECK_LINES_DIFFERENCE_H
#define CKCHECK_LINES_DIFFERENCE_H

#include <stddef.h>
#include <stdint.h>

#include "bin/ckcheck/scan/hash_file.h"
#include "bin/ckcheck/state/stamp.h"

constexpr size_t NO_LINE = SIZE_MAX; /* line index of an unlisted file */
constexpr size_t DIFFERENCE_DIGESTS_BYTES = (size_t)DIGEST_COUNT * LIMIT_DIGEST_BYTES;

struct difference {
	const char *path;
	size_t line; /* index of its line, or NO_LINE */
	struct stamp stamp;
	uint64_t device;
	bool matches_line; /* it does match, but judgement_doubts_line holds */
	bool is_racy; /* the file could still be written without a change in its stamp */
	uint32_t algs;
	const uint8_t *digests; /* one for each bit of algs, lowest first, without padding */
};

/* Return the digest by `alg`, which is one bit of d->algs. */
const uint8_t *difference_digest(const struct difference *d, uint32_t alg);

/* Describe a file that was hashed with `algs`. The result points into `job` and `buffer`. */
struct difference difference_of_job(const struct hash_job *job, size_t line,
				    const struct stamp *stamp, uint32_t algs,
				    uint8_t buffer[static DIFFERENCE_DIGESTS_BYTES]);

/* Return whether one of the file's digests is `digest`. */
bool difference_has_digest(const struct difference *d, struct span digest);

#endif
