/*
 * Finds the environment variables that a command refers to, so that `once` can notice when the same
 * command line would do different work.
 *
 * A command refers to a variable if $NAME or ${NAME appears in its arguments, or in an exported
 * bash function that the arguments mention, directly or through other functions. This is not a
 * shell parser, and it ignores quoting. The variables of `once` itself and of the trace
 * (HOLDFAST_TRACE) are omitted. So are credentials, because they may be rotated between two calls.
 */
#ifndef ONCE_VARIABLES_VARIABLES_H
#define ONCE_VARIABLES_VARIABLES_H

#include "base/buf.h"

/*
 * Append each variable that args or text names, as "NAME=VALUE" or, if it is unset, as "NAME",
 * followed by a NUL. text is that of -c, and may be NULL. Both arrays end with NULL. The work is
 * linear in the size of the arguments. Return the number of variables.
 */
size_t command_variables_find(const char *text, char *const *args, char *const *environment,
			      struct buf *out);

/* Return the name in one entry of that list. */
static inline struct span command_variable_name(struct span variable)
{
	return span_of(variable.data, span_find(variable, '='));
}

#endif
