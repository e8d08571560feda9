/*
 * ckcheck check: verifies the files of manifests, PAR2 sets and parity sets.
 */
#ifndef CKCHECK_VERBS_CHECK_H
#define CKCHECK_VERBS_CHECK_H

#include "cli/opt.h"

extern const struct opt_verb check_verb;

#endif
