/*
 * The options of once step. The table in step.c describes each one.
 */
#ifndef ONCE_STEP_CONFIG_H
#define ONCE_STEP_CONFIG_H

#include "bin/once/shared/command.h"

struct step_config {
	struct command_options command;
	const char *text, *undo; /* -c and --undo; NULL: not set */
	int wants_value, may_fail, is_manual;
};

#endif
