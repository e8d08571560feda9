/*
 * Does the work of a `once step` process. The step asks its run (the `once` process that has
 * started the script) whether to run the command or skip it. The step then runs the command itself,
 * because only the step has the script's descriptors and environment. The step never contacts the
 * store.
 */
#ifndef ONCE_RUNBOOK_STEP_PROCESS_H
#define ONCE_RUNBOOK_STEP_PROCESS_H

#include "client/step/link.h"
#include "bin/once/command/command.h"

/* The options of once step. */
struct step_config {
	struct command_options command;
	const char *text, *group; /* -c and --parallel; NULL: not set */
	int wants_value, may_fail, is_manual;
};

struct step_line {
	const struct step_config *config;
	struct step_link *link; /* open */
	const char *name;
	char *const *args; /* the command, or the arguments of -c */
	struct span input; /* of --stdin */
	bool merges_errors; /* the script has made standard error part of the value, with 2>&1 */
};

/*
 * Run or skip the step, and write its value to standard output. Return the exit status, and set
 * *is_done_out if the script may go on. The termination signals may be left blocked.
 */
enum exit_code step_process_run(const struct step_line *line, bool *is_done_out);

#endif
