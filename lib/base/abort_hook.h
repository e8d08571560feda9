/*
 * A callback that runs after a failed assertion has been reported and before the process exits. Use
 * it to save information that helps to find the bug.
 *
 *	abort_hook_set(save_trace, trace);
 */
#ifndef BASE_ABORT_HOOK_H
#define BASE_ABORT_HOOK_H

/*
 * Install the process-wide hook, or remove it by passing NULL. The hook must not allocate memory or
 * take locks.
 */
void abort_hook_set(void (*hook)(void *arg), void *arg);

/* Run the hook at most once, even if it fails an assertion itself. Only base/assert calls this. */
void abort_hook_run(void);

/*
 * Replace the function that writes the message of abort_report. It must not allocate memory or take
 * locks.
 */
void abort_set_writer(void (*writer)(const char *line));

/* Write the reason for an immediate exit to stderr. format must end in a newline. */
void abort_report(const char *format, ...) __attribute__((format(printf, 1, 2)));

#endif
