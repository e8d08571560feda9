/*
 * Implements `ckcheck fetch`, which downloads or copies the files of a manifest into a directory,
 * from mirrors or from other directories. Files that already exist are verified, and repaired on
 * request.
 */
#ifndef CKCHECK_FETCH_FETCH_H
#define CKCHECK_FETCH_FETCH_H

#include <stddef.h>

#include "base/assert.h"
#include "bin/ckcheck/check/verify.h"

struct fetch_config {
	struct verify_config check;
	int is_repairing;
	const char *expected; /* the digest of a single file, or a URL that lists it; or NULL */
	const char *output; /* the path of that file, or NULL */
	const char *header_file; /* or NULL */
};

static_assert(offsetof(struct fetch_config, check) == 0, "shared options use its offsets");

/*
 * Fetch the files of the manifest operands[0] from the other operands, on check.jobs threads (at
 * least 1), and write a verdict for each. Return EXIT_YES if all were verified, EXIT_NO if some
 * were not, or another status if the work could not start. Errors are logged.
 * With config->expected, there is no manifest, and the operands are the URLs of one file.
 */
enum exit_code fetch_run(const struct fetch_config *config, struct opt_operands operands,
			 struct out *out);

#endif
