/*
 * The hook is global because a failed assertion has no context in which to look it up.
 */
#include "base/abort_hook.h"

#include <stddef.h>

#include "base/banned.h"

static void (*current_hook)(void *arg);
static void *last_arg;

void abort_hook_set(void (*hook)(void *arg), void *arg)
{
	current_hook = hook;
	last_arg = arg;
}

void abort_hook_run(void)
{
	void (*hook)(void *arg) = current_hook;

	current_hook = NULL;
	if (hook != NULL)
		hook(last_arg);
}
