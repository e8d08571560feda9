/*
 * Restores the files of one PAR2 set.
 */
#ifndef INTEGRITY_PAR2_PAR2_REPAIR_H
#define INTEGRITY_PAR2_PAR2_REPAIR_H

#include <stdbool.h>

#include "cli/opt.h"
#include "integrity/par2/volumes.h"
#include "integrity/repair/repair_rules.h"

struct par2_repair_request {
	const struct repair_config *config;
	const bool *is_named; /* for each file of the set; NULL selects all files */
	/*
	 * Other files to search for blocks. A file of the set is also selected if one of its blocks
	 * is found in them. If any block is, and `is_named` is NULL, all files are selected.
	 */
	struct opt_operands searched;
	bool *is_used; /* for each searched file; set to true if it holds a block that was lost */
};

/* Repair the selected files and write their verdicts. `path` names the set in messages. */
enum exit_code par2_repair(const struct volumes *volumes, const char *path,
			   const struct par2_repair_request *request, struct out *out);

#endif
