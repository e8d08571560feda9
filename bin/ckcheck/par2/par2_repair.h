/*
 * Repairs the damaged, missing and renamed files of one PAR2 set, for `ckcheck repair`.
 */
#ifndef CKCHECK_PAR2_PAR2_REPAIR_H
#define CKCHECK_PAR2_PAR2_REPAIR_H

#include "cli/opt.h"
#include "bin/ckcheck/par2/volumes.h"
#include "bin/ckcheck/repair/aliases.h"
#include "bin/ckcheck/repair/repair_rules.h"

struct par2_repair_request {
	const struct repair_config *config;
	const struct aliases *aliases; /* among the files of all sets, as volumes_path names them */
	const bool *is_named; /* for each file of the set, whether the user named it; may be NULL */
	struct opt_operands searched; /* other files to search for lost blocks */
	bool *is_used; /* for each searched file; set to true if it holds a block that was lost */
	bool *is_passed_over; /* set to whether the last of the rules below selects no file */
};

/*
 * Repair the selected files and write their verdicts to `out`. `path` names the set in messages.
 * The request selects files as follows:
 *
 * - If is_named is set: the named files, and each file for which a searched file supplies a block.
 * - If is_named is NULL and there are no searched files: all files.
 * - Otherwise: all files if a searched file supplies any block of the set, and none if not.
 *
 * Return the first of these that applies:
 *
 * - EXIT_IO if the search failed, or a selected file could not be read or written.
 * - EXIT_NO if a selected file has lost too many blocks or was kept because it is newer than the
 *   set, or if is_named is NULL and the set has no recovery blocks.
 * - EXIT_YES.
 */
enum exit_code par2_repair(const struct volumes *volumes, const char *path,
			   const struct par2_repair_request *request, struct out *out);

#endif
