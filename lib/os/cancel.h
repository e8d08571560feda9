/*
 * Remembers that a termination signal (SIGTERM, SIGINT, SIGHUP or SIGQUIT) has canceled the tool.
 *
 * Code that catches or reads such a signal calls cancel_note. Code that is about to start new work,
 * such as a command, an attempt or a transaction, checks cancel_signal first. opt_main ends with
 * cancel_exit. holdfast(7) states the rules under SIGNALS.
 */
#ifndef OS_CANCEL_H
#define OS_CANCEL_H

#include "base/exit.h"

/* Record a signal that was caught or read, if it is a termination signal. Async-signal-safe. */
void cancel_note(int number);

/*
 * Return a termination signal that is blocked, pending and not ignored, or 0. It stays pending.
 * This suits a wait that is also needed to clean up after a signal that has already been read.
 */
int cancel_pending_signal(void);

/* Return the first termination signal that was noted, or else cancel_pending_signal(). */
int cancel_signal(void);

/*
 * Declare that the SIGINTs noted so far have been handled, so that cancel_exit keeps the status.
 * Call this if the tool passes on the status of a command that has received the signal, or if the
 * signal is the normal way to stop the verb, as for a daemon. cancel_signal is not affected.
 */
void cancel_mark_handled(void);

/*
 * Die of SIGINT if that signal is pending, or was noted and not handled, because a shell stops its
 * script only if the child dies of the signal. Otherwise, return code. EXIT_UNKNOWN and EXIT_MIXED
 * are always returned, because they tell the caller not to repeat the call. Flush any output first.
 */
enum exit_code cancel_exit(enum exit_code code);

#endif
