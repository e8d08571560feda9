/*
 * ckcheck status: reports the health of an archive.
 */
#ifndef CKCHECK_VERBS_STATUS_H
#define CKCHECK_VERBS_STATUS_H

#include "cli/opt.h"

extern const struct opt_verb status_verb;

#endif
