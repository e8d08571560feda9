/*
 * Checks the input files on a ckcheck command line before any of them is read: whether more than
 * one would consume standard input, and whether an operand is a directory.
 */
#ifndef CKCHECK_VERBS_INPUTS_H
#define CKCHECK_VERBS_INPUTS_H

#include "cli/opt.h"

/*
 * Return whether at most one input consumes standard input, and otherwise log an error. The inputs
 * are the operands, or "-" if there are none, and the file of an option, which may be NULL.
 */
bool inputs_check(struct opt_operands operands, const char *option_file);

/* Return whether an operand is a directory or a link to one. "-" never is. */
bool inputs_is_directory(const char *operand);

#endif
