/*
 * Writes text that may contain control characters, so that it cannot drive a terminal.
 */
#ifndef OS_TERMINAL_H
#define OS_TERMINAL_H

#include "base/span.h"

/*
 * Write text with its control characters escaped by printable_copy, except for newlines and tabs.
 * Return 0 or a negative errno.
 */
int terminal_write(int fd, struct span text) __attribute__((warn_unused_result));

/*
 * Forward the output of another program: escaped as by terminal_write if fd is a terminal, and
 * unchanged otherwise. Return 0 or a negative errno.
 */
int terminal_forward(int fd, struct span text) __attribute__((warn_unused_result));

#endif
