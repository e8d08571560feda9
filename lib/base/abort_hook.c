/*
 * A failed assertion knows nobody, so this is state of the process.
 */
#include "base/abort_hook.h"

#include <stddef.h>

#include "base/banned.h"

static void (*last_say)(void *arg);
static void *last_arg;

void abort_hook_set(void (*say)(void *arg), void *arg)
{
	last_say = say;
	last_arg = arg;
}

void abort_hook_run(void)
{
	void (*say)(void *arg) = last_say;

	last_say = NULL;
	if (say != NULL)
		say(last_arg);
}
