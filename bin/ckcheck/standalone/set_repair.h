/*
 * Repairs files from the PAR2 and parity sets that the user names.
 */
#ifndef CKCHECK_STANDALONE_SET_REPAIR_H
#define CKCHECK_STANDALONE_SET_REPAIR_H

#include "cli/opt.h"
#include "bin/ckcheck/repair/repair_rules.h"

/*
 * Repair from the sets among the operands, and write the verdicts to out. The other operands select
 * files of those sets, or are searched for blocks. Log any error, and return the exit status.
 */
enum exit_code set_repair(const struct repair_config *config, struct opt_operands operands,
			  struct out *out);

#endif
