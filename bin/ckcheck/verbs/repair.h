/*
 * ckcheck repair: restores files from PAR2 sets and parity sets.
 */
#ifndef CKCHECK_VERBS_REPAIR_H
#define CKCHECK_VERBS_REPAIR_H

#include "cli/opt.h"

extern const struct opt_verb repair_verb;

#endif
