/*
 * Records in which place, such as a store or a log, a tool inside a `once step` uses an idempotency
 * key, and refuses a later use of that key in another place. This runs in the `once` process that
 * has started the script; client/step/binding.h is the tool's side, and explains the purpose.
 */
#ifndef ONCE_RUNBOOK_BINDINGS_H
#define ONCE_RUNBOOK_BINDINGS_H

#include "bin/once/runbook/script.h"

/* Return whether the key contains the ID of `step` or of an enclosing step. */
bool bindings_cover(const struct once_run *run, uint32_t step, struct span key);

/*
 * Handle a BIND or UNBIND from the command of `step`. If the key must not be used, report why, and
 * set *code_out. bindings_cover must be true for the key.
 */
enum store_result bindings_serve(const struct script_config *config, uint32_t step,
				 const struct step_message *m, enum exit_code *code_out);

#endif
