/*
 * Finds mistakes in the shell commands of a monitor when they are configured, rather than when a
 * failure needs them. The commands are not run.
 */
#ifndef ENGINE_HBMON_ACTION_COMMAND_CHECK_H
#define ENGINE_HBMON_ACTION_COMMAND_CHECK_H

#include "base/err.h"
#include "base/span.h"

/*
 * Return 0, -EINVAL if shell_check or /bin/sh rejects the command, or -EACCES if its program is
 * not trusted (os/trust.h). Warn if that program cannot be executed; it may be installed later.
 * An error begins with option, and the warning with owner. This blocks while the shell runs.
 */
int command_check(const char *option, const char *owner, struct span command, struct err *err)
	__attribute__((warn_unused_result));

#endif
