/*
 * ckcheck check: verifies the files of manifests, PAR2 sets and parity sets.
 */
#ifndef CKCHECK_CHECK_VERB_H
#define CKCHECK_CHECK_VERB_H

#include "cli/opt.h"

opt_run check_run;

#endif
