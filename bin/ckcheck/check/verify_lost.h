/*
 * Keeps `ckcheck check` and `audit` from passing if an archive's manifest has lost checksums.
 *
 * These verbs verify exactly the lines that they are given. But if the manifest differs from the
 * copy that update keeps, they also merge the two (manifest_merge.h), and fail if the next update
 * would take back a line and keep it.
 */
#ifndef CKCHECK_CHECK_VERIFY_LOST_H
#define CKCHECK_CHECK_VERIFY_LOST_H

#include "bin/ckcheck/check/verify.h"
#include "bin/ckcheck/check/verify_edits.h"

/*
 * Return EXIT_NO, after logging, if the manifest of `edits`, which differs from its copy, has lost
 * such lines. Return EXIT_YES otherwise, and also unless an update maintains the manifest in the
 * working directory or in that of -C. The files are looked up in `tree`.
 */
enum exit_code verify_lost_lines(const struct verify_config *config, const char *name,
				 const struct verify_edits *edits, const struct subtree *tree);

#endif
