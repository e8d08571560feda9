/*
 * Runs all steps of `paxosctl copy` between two open stores, and decides whether the copy has
 * succeeded.
 */
#ifndef PAXOSCTL_COPY_TRANSFER_H
#define PAXOSCTL_COPY_TRANSFER_H

#include "bin/paxosctl/copy/pass.h"

/*
 * Copy c->from to c->to, or only check that it is possible if c->is_dry_run is set. *out is valid
 * after EXIT_YES. With allows_lower_tokens, a destination whose revision cannot be raised is
 * accepted with a warning.
 */
enum exit_code transfer_run(struct pass_context *c, bool allows_lower_tokens,
			    struct pass_counts *out);

#endif
