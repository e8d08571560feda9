/*
 * Sets the user, working directory and environment with which `rpc serve` runs the command of a
 * method.
 *
 * The environment is built from a list of allowed names, so secrets of the server do not reach the
 * command.
 *
 * The server starts most commands directly. If the method has its own user, directory or
 * environment settings (launch_is_needed), or if the command runs as a job (job/job_runner.h), the
 * rpc program is started again instead, with the internal option --launch. That process switches to
 * USER, enters DIRECTORY, builds the environment, and then executes COMMAND:
 *
 *	rpc --launch USER DIRECTORY NAMES COMMAND [ARG...]
 *
 * USER and DIRECTORY may be empty. NAMES lists the environment variables to pass, separated by
 * commas. Their values are never arguments, because ps(1) would show them.
 *
 * This command line is private, and may differ between versions. Start it with the flag
 * child_config.is_own_program, which executes the same binary as the running process, even if an
 * upgrade has replaced the file.
 */
#ifndef RPC_EXEC_LAUNCH_H
#define RPC_EXEC_LAUNCH_H

#include "base/arena.h"
#include "process/child.h"
#include "bin/rpc/method/methods.h"

#define LAUNCH_OPTION "--launch"

/* What the environment tells a command about its call. */
struct launch_call {
	const char *method, *caller, *key, *event;
	uint64_t due_ms; /* on CLOCK_BOOTTIME; 0: no deadline */
};

/* Return the variables of a call, allocated in the arena. The texts of the call are borrowed. */
struct child_variable *launch_call_variables(const struct launch_call *call, struct arena *a);

/* Return whether the method needs `rpc --launch` for its user, directory or settings. */
bool launch_is_needed(const struct method *m);

/*
 * Return the complete environment for a command, allocated in the arena: the variables in `set`,
 * and those variables of this process that are standard (such as PATH, HOME and LC_*) or in the
 * comma-separated `names`. The strings may point into `set` and environ. Both `set` and the result
 * end with a NULL name. HOLDFAST_STORE is always included, but its password only if `names` lists
 * it.
 */
struct child_variable *launch_environment(const struct child_variable *set, const char *names,
					  struct arena *a);

/* Return argv preceded by "RPC --launch USER DIRECTORY NAMES", allocated in the arena. */
char **launch_argv(const char *rpc, const struct method *m, char *const *argv, struct arena *a);

/*
 * Return `set` with one more variable, which carries m->settings to `rpc --launch`. Use it with
 * launch_argv. The settings take effect only in the command, so a variable such as LD_PRELOAD does
 * not affect the processes that run with the server's privileges.
 */
struct child_variable *launch_variables(const struct method *m, const struct child_variable *set,
					struct arena *a);

/*
 * Run `rpc --launch`; args begins with USER. Return only if the command cannot be executed, with
 * the exit status for that.
 */
int launch_main(int count, char **args);

#endif
