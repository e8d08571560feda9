/*
 * ckcheck sum: writes a checksum manifest for files.
 */
#ifndef CKCHECK_VERBS_SUM_H
#define CKCHECK_VERBS_SUM_H

#include "cli/opt.h"

extern const struct opt_verb sum_verb;

#endif
