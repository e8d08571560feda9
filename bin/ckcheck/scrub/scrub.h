/*
 * Rereads the files of a manifest to detect bit rot, the least recently verified first, and
 * optionally repairs them from another copy or the recovery sets. See ckcheck-maintain(1).
 */
#ifndef CKCHECK_SCRUB_SCRUB_H
#define CKCHECK_SCRUB_SCRUB_H

#include <stddef.h>

#include "base/assert.h"
#include "cli/opt.h"
#include "bin/ckcheck/check/verify.h"

struct scrub_config {
	struct verify_config check;
	const char *budget; /* accepted by scrub_validate_budget; NULL: all files */
	uint64_t rate_max; /* bytes per second; 0: no limit */
	const char *state; /* NULL: next to the manifest */
	const char *recovery; /* likewise */
	struct opt_texts from; /* other copies of the tree */
	int is_repairing;
	struct opt_texts
		restored; /* if not empty, only restore the files at or below these paths */
};

static_assert(offsetof(struct scrub_config, check) == 0, "shared options use its offsets");

/* Return NULL if `text` is a budget such as 5%, 20G or 2h, and otherwise what is wrong with it. */
const char *scrub_validate_budget(const char *text);

/* Scrub the manifest that is the only operand. Errors are logged. Return the exit status. */
enum exit_code scrub_run(const struct scrub_config *config, struct opt_operands operands,
			 struct out *out);

#endif
