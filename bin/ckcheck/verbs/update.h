/*
 * ckcheck update: updates a manifest, reading only new files and those whose size, timestamps or
 * inode have changed.
 */
#ifndef CKCHECK_VERBS_UPDATE_H
#define CKCHECK_VERBS_UPDATE_H

#include "cli/opt.h"

extern const struct opt_verb update_verb;

#endif
