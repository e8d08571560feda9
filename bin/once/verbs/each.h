/*
 * Declares `once each`, which runs a command once for each item of a list.
 */
#ifndef ONCE_VERBS_EACH_H
#define ONCE_VERBS_EACH_H

#include "cli/opt.h"

extern const struct opt_verb each_verb;

#endif
