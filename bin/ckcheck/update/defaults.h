/*
 * Supplies what the command line of `ckcheck update` omits from what earlier updates have recorded
 * in the state, so that the archive's safety does not depend on repeating an operand or an option.
 */
#ifndef CKCHECK_UPDATE_DEFAULTS_H
#define CKCHECK_UPDATE_DEFAULTS_H

#include "bin/ckcheck/update/context.h"

/*
 * Return the percentage of --protect: the given one, or else the recorded one if this run can renew
 * the recovery directory that it belongs to.
 */
uint64_t update_defaults_redundancy(const struct update *u);

/*
 * Return the directories to walk, and note them in the history. Without operands and --accept,
 * --delete gets the recorded directories, because it would otherwise remove the entry of a file
 * that has only moved. The tree must be open. The result is valid until the update is released.
 */
struct opt_operands update_defaults_directories(struct update *u, struct opt_operands operands);

#endif
