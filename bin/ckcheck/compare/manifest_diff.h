/*
 * Implements `ckcheck diff`, which compares either two manifests, without reading the files that
 * they list, or the contents of two directories.
 */
#ifndef CKCHECK_COMPARE_MANIFEST_DIFF_H
#define CKCHECK_COMPARE_MANIFEST_DIFF_H

#include "cli/opt.h"
#include "bin/ckcheck/check/verify.h"

/*
 * Write a row for each file that differs between the two operands, of which the first is the older.
 * Return EXIT_NO if there is one, or EXIT_MALFORMED if they cannot be compared. Log any error.
 */
enum exit_code manifest_diff(const struct verify_config *config, struct opt_operands operands,
			     struct out *out);

/*
 * Like manifest_diff, for two directories. Return EXIT_IO if anything is unreadable, after
 * comparing the rest, or EXIT_NO_INPUT if neither directory has a file or a link.
 */
enum exit_code manifest_diff_directories(const struct verify_config *config,
					 struct opt_operands operands, struct out *out);

#endif
