/*
 * Resets the state of an archive whose manifest `ckcheck sum -o` has replaced.
 *
 * The old stamps predate the new manifest, so they would make later corruption look like an edit.
 * Only the archive's setup remains, which the next update needs (update/defaults.h): the percentage
 * of --protect, and the directories.
 */
#ifndef CKCHECK_SUM_SUM_STATE_H
#define CKCHECK_SUM_SUM_STATE_H

#include "bin/ckcheck/lines/manifest_edit.h"
#include "bin/ckcheck/sum/sum.h"

/*
 * Remove the copies of the old state and manifest of config->output. If `old` has a setup, replace
 * the state with one that has only that setup and the directories among `operands`. Otherwise, or
 * if `old` is NULL, remove the state. Return EXIT_YES, or log the error and return its exit status.
 */
enum exit_code sum_state_reset(const struct sum_config *config, struct opt_operands operands,
			       const struct manifest_edit *old);

#endif
