/*
 * once run and once step: run a command, or replay its stored result.
 */
#ifndef ONCE_RUN_H
#define ONCE_RUN_H

#include "cli/opt.h"

extern const struct opt_verb run_verb, step_verb;

#endif
