/*
 * Reports a failed assertion. This code must not allocate memory or take locks, because the state
 * of the process is known to be inconsistent.
 */
#include "base/assert.h"

#include <unistd.h>

#include "base/abort_hook.h"
#include "base/exit.h"

#include "base/banned.h"

void assert_failed(const char *condition, const char *file, int line, const char *function)
{
	abort_report("%s:%d: %s: assertion failed: %s\n", file, line, function, condition);
	_exit(EXIT_INTERNAL);
}
