/*
 * Checks the input files on a ckcheck command line before any of them is read, mainly to ensure
 * that at most one of them consumes standard input.
 *
 * cli/standard_input decides which file names refer to standard input.
 */
#include "bin/ckcheck/verbs/inputs.h"

#include <string.h>

#include "cli/standard_input.h"
#include "os/log.h"
#include "bin/ckcheck/scan/subtree.h"

#include "base/banned.h"

bool inputs_is_directory(const char *operand)
{
	struct stat st;

	return strcmp(operand, "-") != 0 && subtree_stat(&subtree_anywhere, operand, &st) == 0 &&
	       S_ISDIR(st.st_mode);
}

bool inputs_check(struct opt_operands operands, const char *option_file)
{
	size_t readers = operands.count == 0;

	readers += option_file != NULL && standard_input_is_consumed_by(option_file);
	for (size_t i = 0; i < operands.count; i++)
		readers += standard_input_is_consumed_by(operands.items[i]);
	if (readers > 1)
		log_error("cannot read standard input twice: only one input can come from it");
	return readers <= 1;
}
