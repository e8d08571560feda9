/*
 * Implements `ckcheck audit`, which verifies the files that a manifest lists, and also searches the
 * directory tree for new and moved files that the manifest does not list.
 */
#ifndef CKCHECK_COMPARE_AUDIT_H
#define CKCHECK_COMPARE_AUDIT_H

#include "cli/opt.h"
#include "bin/ckcheck/check/verify.h"

/*
 * Verify the manifest that is the first operand, and search the other operands, or else ".", for
 * new and moved files. Write the verdicts to out. Log any error, and return the exit status.
 */
enum exit_code audit_tree(const struct verify_config *config, struct opt_operands operands,
			  struct out *out);

#endif
