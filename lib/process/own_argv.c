/*
 * Overwrites the memory that /proc/self/cmdline shows.
 */
#include "process/own_argv.h"

#include <errno.h>
#include <stdint.h>
#include <string.h>
#include <sys/auxv.h>

#include "base/banned.h"

/* The kernel places the argument strings directly before the environment strings. */
void own_argv_erase(const char *end)
{
	char *words = program_invocation_name;

	/* After setenv in an empty environment, environ[0] is not one of those strings. */
	if ((uintptr_t)end > (uintptr_t)words && (uintptr_t)end < getauxval(AT_EXECFN))
		memset(words, 0, (size_t)(end - words));
}
