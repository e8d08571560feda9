/*
 * `check` and `repair` of a parity set.
 */
#ifndef CKCHECK_PARITY_REPAIR_H
#define CKCHECK_PARITY_REPAIR_H

#include "integrity/manifest/verify.h"
#include "integrity/parity/raid_set.h"
#include "integrity/repair/repair_rules.h"

/* Read the table of the parity file at `path`, and log any error. Release `m` in either case. */
enum exit_code parity_open(struct members *m, const char *path, struct progress *progress);

/* A verdict for each file of the set that the parity file at `path` belongs to. */
enum exit_code parity_check(const struct check_config *config, const char *path,
			    struct progress *progress, struct out *out);

/*
 * Check the files of the set that was opened from `path`, repair them, and write their verdicts.
 * `is_named` has one element for each file and selects it; NULL selects all files.
 */
enum exit_code parity_repair(struct members *m, const char *path,
			     const struct repair_config *config, const bool *is_named,
			     struct out *out);

#endif
