/*
 * Holds back the standard output of a command that `once` may retry, so that a program that reads
 * the output gets only that of the last attempt. The output is kept in a temporary file. It may
 * contain secrets, and is never logged.
 */
#ifndef PROCESS_RELAY_HELD_OUTPUT_H
#define PROCESS_RELAY_HELD_OUTPUT_H

#include <stddef.h>
#include <stdint.h>

#define HELD_OUTPUT_FAILURE "cannot buffer the output in TMPDIR (default: /tmp)"

struct held_output {
	int fd; /* negative while nothing is held */
	uint64_t report_ms; /* private */
};

#define HELD_OUTPUT_INIT { .fd = -1 }

/*
 * Return whether standard output is a log: a terminal, /dev/null, or the same file as standard
 * error, also behind the pipe of `once step` or `hbmon run`. Any other output may be read as data.
 */
bool output_is_log(void);

/* Return whether standard output likewise is a file that is open for appending (">>FILE"). */
bool output_is_appended(void);

static constexpr size_t OUTPUT_PIPE_VARIABLE_BYTES = 80;

/*
 * Format the variable which tells a command that the pipe fd leads to our standard output, and
 * return true, if that output is a log or is appended to.
 *
 * Only a step stores such output as a mere log. `once KEY` may replay it as data, unless its
 * command has steps. Without is_step, the variable therefore concerns only those steps.
 */
bool output_describe_pipe(int fd, bool is_step, char variable[static OUTPUT_PIPE_VARIABLE_BYTES]);

/* Return whether standard output is an empty file that is not for appending, as after ">FILE". */
bool held_output_is_emptied(void);

/* Create an empty file, while nothing is held. Return 0 or a negative errno. */
[[nodiscard]] int held_output_open(struct held_output *h);

/* Discard the output, if any is held. */
void held_output_release(struct held_output *h);

/*
 * Report the size of the output, unless it is empty, after ten seconds and then every minute.
 * Return the milliseconds until the next call is due, or UINT64_MAX.
 */
uint64_t held_output_report(struct held_output *h, const char *name);

/*
 * Write the output to fd, and release it. This unblocks the termination signals,
 * because the reader may stall. Return 0, even if the reader has left, or a negative errno.
 *
 * received_signal, unless 0, has already stopped the command, and stays blocked: timeout(1) sends
 * its signal twice, and the copy must not discard the output.
 */
[[nodiscard]] int held_output_deliver(struct held_output *h, int fd, int received_signal);

#endif
