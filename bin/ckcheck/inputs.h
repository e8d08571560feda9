/*
 * Refuses a command that would read standard input twice, and find it empty the second time.
 */
#ifndef CKCHECK_INPUTS_H
#define CKCHECK_INPUTS_H

#include <stdbool.h>

#include "cli/opt.h"

/*
 * Return whether at most one input consumes standard input, and otherwise log an error. The inputs
 * are the operands, or "-" if there are none, and the file of an option, which may be NULL.
 */
bool inputs_check(struct opt_operands operands, const char *option_file);

#endif
