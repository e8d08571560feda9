/*
 * `audit`: a manifest against whole folders, with what is new and what has moved.
 */
#ifndef CKCHECK_AUDIT_H
#define CKCHECK_AUDIT_H

#include "cli/opt.h"

/* Its config is a struct check_config. */
opt_run audit_run;

#endif
