/*
 * ckcheck protect: creates a PAR2 set from which damaged and missing files can be restored.
 */
#ifndef CKCHECK_VERBS_PROTECT_H
#define CKCHECK_VERBS_PROTECT_H

#include "cli/opt.h"

extern const struct opt_verb protect_verb;

#endif
