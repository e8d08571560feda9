/*
 * Recognizes standard input under any name, so that a tool can refuse to use it for two inputs. The
 * second would appear to be empty.
 */
#ifndef CLI_STANDARD_INPUT_H
#define CLI_STANDARD_INPUT_H

#include <stdbool.h>

/* Return whether path is "-", or another name of standard input, such as /dev/stdin. */
bool standard_input_is_at(const char *path);

/* Like standard_input_is_at, but false for a file that is read from its start when it is opened. */
bool standard_input_is_consumed_by(const char *path);

#endif
