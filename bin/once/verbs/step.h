/*
 * Declares `once step`, which runs one step of a script unless that step is already done. The step
 * does not contact the store, but asks the `once` process that has started the script what to do.
 */
#ifndef ONCE_VERBS_STEP_H
#define ONCE_VERBS_STEP_H

#include "cli/opt.h"

extern const struct opt_verb step_verb;

/*
 * Call opt_main while connected to the run, which thus stops after any kind of failure, including a
 * usage error. Return the exit status.
 */
int step_main(const struct opt_tool *tool, int argc, char **argv);

#endif
