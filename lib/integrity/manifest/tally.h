/*
 * What became of the lines of one manifest, in numbers and with the first names that are not OK.
 */
#ifndef INTEGRITY_MANIFEST_TALLY_H
#define INTEGRITY_MANIFEST_TALLY_H

#include <stdbool.h>
#include <stdint.h>

#include "integrity/scan/failure_sample.h"

struct verify_tally {
	uint64_t good, mismatched, unknown, missing, unreadable, unstable, ignored, malformed;
	uint64_t md5; /* of the mismatched */
	uint32_t algs; /* bits (1 << id) of what files were OK by */
	struct failure_sample bad; /* private, as the rest */
};

/* Empties it; the first time it is zeroed. */
void tally_reset(struct verify_tally *t);
void tally_release(struct verify_tally *t);

/* Remembers a file that is not OK. */
void tally_add_failure(struct verify_tally *t, const char *path);

/* Files that have a verdict. */
uint64_t tally_file_count(const struct verify_tally *t);

/* One line on stderr. */
void tally_log(const struct verify_tally *t, const char *manifest, bool has_names);

#endif
