/*
 * `repair`: restores the files of PAR2 sets and parity sets.
 */
#ifndef CKCHECK_REPAIR_H
#define CKCHECK_REPAIR_H

#include "cli/opt.h"
#include "integrity/repair/repair_rules.h"

/* The operands are sets and files, in any order, except that the first one must be a set. */
opt_run repair_run;

#endif
