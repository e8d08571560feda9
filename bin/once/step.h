/*
 * once step, which asks its run what to do, and runs the command. It uses no store.
 */
#ifndef ONCE_STEP_H
#define ONCE_STEP_H

#include "cli/opt.h"

extern const struct opt_verb step_verb;

/*
 * Call opt_main while connected to the run, which thus stops after any kind of failure, including a
 * usage error. Return the exit status.
 */
int step_main(const struct opt_tool *tool, int argc, char **argv);

#endif
