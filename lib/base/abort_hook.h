/*
 * Reports the reason for an immediate exit, such as a failed assertion. A daemon hooks in its own
 * writer.
 */
#ifndef BASE_ABORT_HOOK_H
#define BASE_ABORT_HOOK_H

/*
 * Replace the function that writes the message of abort_report. It must not allocate memory or take
 * locks.
 */
void abort_set_writer(void (*writer)(const char *line));

/* Write the reason for an immediate exit to stderr. format must end in a newline. */
void abort_report(const char *format, ...) __attribute__((format(printf, 1, 2)));

#endif
