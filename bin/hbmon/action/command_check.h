/*
 * Checks the shell commands in a monitor's configuration, such as the hook, without running them. A
 * mistake is thus found when the configuration is loaded, and not during the outage in which the
 * command is needed.
 */
#ifndef HBMON_ACTION_COMMAND_CHECK_H
#define HBMON_ACTION_COMMAND_CHECK_H

#include "base/err.h"
#include "base/span.h"

/*
 * Return 0, -EINVAL if shell_check or /bin/sh rejects the command, or -EACCES if its program is
 * not trusted (os/fs/trust.h). Warn if that program cannot be executed; it may be installed later.
 * An error begins with option, and the warning with owner. This blocks while the shell runs.
 */
[[nodiscard]] int command_check(const char *option, const char *owner, struct span command,
				struct err *err);

/*
 * Return a copy of the shell text of a check, which the caller frees. "! PROGRAM" would succeed if
 * the program is missing, so the copy of such a text exits with status 127 in that case. So does
 * a text that runs [[ in a shell that lacks it.
 */
char *command_check_guard_negation(const char *text);

#endif
