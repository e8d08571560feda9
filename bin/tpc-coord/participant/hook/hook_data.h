/*
 * Passes data to a hook, an external program that acts as a participant. The parameters of the
 * transaction go into environment variables, and the standard input comes from an anonymous file.
 */
#ifndef TPC_COORD_PARTICIPANT_HOOK_HOOK_DATA_H
#define TPC_COORD_PARTICIPANT_HOOK_HOOK_DATA_H

#include "bin/tpc-coord/participant/participant.h"

/* Both limits stay well below those of execve(2). */
enum {
	HOOK_VARIABLE_BYTES = 64 << 10, /* one value */
	HOOK_VARIABLES_BYTES = 512 << 10 /* all values together */
};

/* Check that the parameters fit into the environment. Return 0, or set err and return -EINVAL. */
[[nodiscard]] int hook_data_check_parameters(struct txn_parameters parameters, struct err *err);

/*
 * Return the `count` given variables, followed by entries that remove all inherited TPC_VAR_
 * variables and set one for each parameter. The list is terminated, and allocated in the arena.
 */
struct child_variable *hook_data_variables(const struct child_variable *given, size_t count,
					   struct txn_parameters parameters, struct arena *arena);

/*
 * Return a descriptor from which `input` can be read, or a negative errno. Unlike a pipe, it
 * delivers all of the input even if this process dies.
 */
[[nodiscard]] int hook_data_open_input(struct span input);

#endif
