/*
 * Implements `once try`, which retries a failed command without an idempotency key or a store.
 * once-try(1) states the rules.
 */
#ifndef ONCE_COMMAND_TRY_H
#define ONCE_COMMAND_TRY_H

#include "bin/once/command/command.h"

/*
 * Read the input of --stdin, run the attempts, log any failure under `name`, and return the exit
 * status. -c sets is_text, and --output sets path.
 */
enum exit_code once_try(const struct command_options *options, const char *name, char *const *argv,
			bool is_text, const char *path);

#endif
