/*
 * Compares the variables that the command line of `once KEY` names with those of the key's earlier
 * attempts. call.c states the invariant.
 *
 * The functions use run->record.variables, and do not contact the store. Their parameter
 * `variables` is a list from command_variables_find.
 */
#ifndef ONCE_VARIABLES_KEY_VARIABLES_H
#define ONCE_VARIABLES_KEY_VARIABLES_H

#include "bin/once/record/run.h"

struct variable_conflict {
	struct span name; /* points into the list of variables */
	bool has_several_values; /* the earlier attempts disagree, so no value matches */
	bool is_input; /* the difference is in standard input, which --diverge calls `name` */
	bool lacked_file; /* with is_input: the result was made without a file */
	bool is_directory; /* likewise, in the working directory */
};

/*
 * Return whether each variable is excused by --diverge, or has the value that it had in all
 * recorded attempts. If not, describe the first other variable in *out.
 */
bool key_variables_agree(const struct once_run *run, struct span variables,
			 struct variable_conflict *out);

/* Record the variables of a first attempt, and discard those of any earlier attempts. */
void key_variables_bind(struct once_run *run, struct span variables);

/* Record the variables of a further attempt. A variable that differs never matches again. */
void key_variables_add_attempt(struct once_run *run, struct span variables);

/*
 * Convert a record of 1.0.0-rc.8 in memory, if it belongs to the command with the fingerprint
 * print. That release has mixed the values of the variables into the fingerprint.
 */
void key_variables_upgrade(struct once_run *run, uint64_t print, struct span variables);

/*
 * Record a regular file on standard input like a variable, if its offset is 0. Set
 * run->record.lacks_file to whether the input is no regular file.
 */
void key_variables_add_input(struct once_run *run);

/*
 * Like key_variables_agree, for that file. Unless it is empty, it also conflicts with a result that
 * was made without a file. Any other input agrees.
 */
bool key_variables_agree_on_input(const struct once_run *run, struct variable_conflict *out);

/*
 * Describe the working directory like a variable that has the name of this host, so that other
 * hosts may use other directories.
 */
const char *key_variables_describe_directory(struct arena *arena);

/* Record such a directory. */
void key_variables_add_directory(struct once_run *run, const char *directory);

/* Return whether it is the one that is recorded for this host, if any, or --diverge excuses it. */
bool key_variables_agree_on_directory(const struct once_run *run, const char *directory);

#endif
