/*
 * Brings a manifest up to date with a directory tree, reading only new and modified files.
 */
#ifndef CKCHECK_UPDATE_UPDATE_H
#define CKCHECK_UPDATE_UPDATE_H

#include "bin/ckcheck/update/context.h"

/*
 * Update the manifest that is the first operand, from the directories that follow it. Write
 * verdicts to `out`, log errors, and return the exit status.
 */
enum exit_code update_run(const struct update_config *c, struct opt_operands operands,
			  struct out *out);

#endif
