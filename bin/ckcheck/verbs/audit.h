/*
 * ckcheck audit: verifies a manifest and reports new and moved files.
 */
#ifndef CKCHECK_VERBS_AUDIT_H
#define CKCHECK_VERBS_AUDIT_H

#include "cli/opt.h"

extern const struct opt_verb audit_verb;

#endif
