/*
 * What a process does when an assertion has failed, between the line that says so and its end: the
 * last chance to save what helps to find the bug.
 *
 *	abort_hook_set(save_trace, trace);
 */
#ifndef BASE_ABORT_HOOK_H
#define BASE_ABORT_HOOK_H

/* One for the process; it neither allocates nor locks. NULL: none. */
void abort_hook_set(void (*hook)(void *arg), void *arg);

/* For base/assert alone. Does it once, also where it fails itself. */
void abort_hook_run(void);

#endif
