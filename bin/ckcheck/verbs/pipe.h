/*
 * ckcheck pipe: passes standard input through only if it has the expected digest.
 */
#ifndef CKCHECK_VERBS_PIPE_H
#define CKCHECK_VERBS_PIPE_H

#include "cli/opt.h"

extern const struct opt_verb pipe_verb;

#endif
