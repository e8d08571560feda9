/*
 * Compares the variables that the command line of `once KEY` names with those of the key's earlier
 * attempts. call.c states the invariant.
 *
 * The functions use run->record.variables, and do not contact the store. Their parameter
 * `variables` is a list from command_variables_find.
 */
#ifndef ONCE_VARIABLES_KEY_VARIABLES_H
#define ONCE_VARIABLES_KEY_VARIABLES_H

#include "process/relay/input_relay.h"
#include "bin/once/record/run.h"

struct variable_conflict {
	struct span name; /* points into the list of variables */
	bool has_several_values; /* the earlier attempts disagree, so no value matches */
	bool is_input; /* the difference is in standard input, which --diverge calls `name` */
	bool lacked_file; /* with is_input: the result was made without a file */
	bool is_stream; /* with is_input: the result was made from a pipe or here-document */
	bool is_directory; /* the difference is in the working directory */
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
 * was made without a file or piped input. Any other input agrees.
 */
bool key_variables_agree_on_input(const struct once_run *run, struct variable_conflict *out);

/* Record what the command of a finished run has read from a pipe or here-document, if anything. */
void key_variables_add_stream(struct once_run *run, struct input_digest digest);

/*
 * If such input is recorded, consume as much of this call's, and set *is_same to whether it has the
 * same bytes. A terminal, empty input and input that --diverge excuses count as the same. If
 * may_warn is set, report a long wait. Return 0 or a negative errno.
 */
[[nodiscard]] int key_variables_compare_stream(const struct once_run *run, bool may_warn,
					       bool *is_same);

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
