/*
 * Declares `once run`, the default verb, which runs a command or replays its stored result.
 */
#ifndef ONCE_VERBS_RUN_H
#define ONCE_VERBS_RUN_H

#include "cli/opt.h"

extern const struct opt_verb run_verb;

#endif
