/*
 * Counts the results of verifying the files of one manifest (OK, mismatched, missing and so on),
 * and logs the summary line.
 */
#ifndef CKCHECK_MANIFEST_TALLY_H
#define CKCHECK_MANIFEST_TALLY_H

#include <stdint.h>

#include "bin/ckcheck/scan/failure_sample.h"

struct verify_tally {
	/*
	 * The caller increments these. good to unstable count files by verdict, `ignored` counts
	 * entries that got no verdict, and `malformed` counts lines.
	 */
	uint64_t good, mismatched, edited, unknown, missing, unreadable, unstable, ignored,
		malformed;
	uint64_t md5; /* mismatches of MD5 lines */
	uint64_t untagged; /* mismatches of lines whose algorithm was guessed */
	uint64_t absent; /* ignored entries of a Release file whose files do not exist */
	uint32_t algs; /* bits (1 << id) of the algorithms by which files have matched */
	struct failure_sample bad; /* the files that are not OK */
};

/* Return the number of files that have a verdict. */
uint64_t tally_file_count(const struct verify_tally *t);

/*
 * Log the counts as an error. At least one count other than `ignored` must be nonzero. If has_names
 * is set and some files are OK, add the first few failed names.
 */
void tally_log(const struct verify_tally *t, const char *manifest, bool has_names);

/* Log that the algorithm may be the cause, if there are several untagged lines and all failed. */
void tally_hint_at_algorithm(const struct verify_tally *t, const char *manifest);

#endif
