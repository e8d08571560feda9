/*
 * Finds the manifests, PAR2 sets and parity sets in directory trees, for `ckcheck check -r`.
 *
 * Manifests and PAR2 files are recognized by their names, so that a corrupt one is reported instead
 * of overlooked. If a name is also used for other kinds of file, the file's first lines decide.
 * Parity files have no conventional name and are recognized by their contents.
 *
 * The recovery directories of archives are skipped, because the file names in their PAR2 sets are
 * relative to other directories.
 */
#ifndef CKCHECK_CHECK_DISCOVER_H
#define CKCHECK_CHECK_DISCOVER_H

#include <stddef.h>

#include "base/exit.h"
#include "cli/opt.h"
#include "bin/ckcheck/check/verify.h"
#include "bin/ckcheck/scan/coverage.h"

struct discovered {
	char **paths; /* in the order of the walk, with one path for each set; NULL-terminated */
	char **roots; /* the directory that confines each path; NULL for an operand */
	size_t count;
	struct coverage coverage; /* the other files in the directories */
	size_t cap, roots_cap; /* private */
};

/*
 * Search the directories, or the current directory if there are none. An operand that is not a
 * directory is added as it is. With config->hmac, only manifests are found.
 *
 * Return EXIT_YES, or log the errors and return EXIT_NO_INPUT if an operand is missing or contains
 * nothing to check, or EXIT_IO if a directory is unreadable or a manifest is refused. In every case
 * `found` holds what was found, and the caller must release it.
 */
enum exit_code discover(struct discovered *found, const struct verify_config *config,
			struct opt_operands directories);
void discover_release(struct discovered *found);

/* Return whether a regular, nonempty file has neither the name nor the lines of a manifest. */
bool discover_is_data_file(const char *path);

/*
 * Return whether a data file, as above, begins with malformed text and no checksum, so that a
 * strict check of it must fail. If so, store the first problem in `why`.
 */
bool discover_is_unparsable(const struct verify_config *config, const char *path, struct err *why);

#endif
