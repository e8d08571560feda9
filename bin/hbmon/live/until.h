/*
 * Implements `hbmon until`, which repeats a command, called the check, until it succeeds or a
 * deadline passes.
 */
#ifndef HBMON_LIVE_UNTIL_H
#define HBMON_LIVE_UNTIL_H

#include <stdint.h>

#include "bin/hbmon/live/give_up.h"

struct until_options {
	char *const *argv; /* the check, unless there is a shell text */
	const char *shell_text; /* for SHELL_CONDITION; or NULL */
	uint64_t wait_ms; /* from the start to the deadline */
	uint64_t interval_ms; /* from the end of a check to the start of the next */
	struct give_up_options give_up;
};

/*
 * Run the checks, deliver the output of the successful one, and log any failure. The caller must
 * have no child processes. Return one of the exit statuses in hbmon-wait(1), or 128 + the number of
 * a termination signal.
 */
enum exit_code until_run(const struct until_options *options);

#endif
