/*
 * Prints the last message of a process that must exit immediately, as after a failed assertion or
 * when memory is exhausted. By default the message goes straight to stderr. A daemon can install
 * its own function to write the message.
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
