/*
 * Captures the output of one run of the command that `hbmon until` repeats (the check), in unnamed
 * temporary files.
 *
 * The command writes to pipes, and this module copies the data to the files. If the command wrote
 * to a file directly, it would truncate that file whenever it opened /dev/stdout.
 */
#ifndef HBMON_LIVE_CHECK_OUTPUT_H
#define HBMON_LIVE_CHECK_OUTPUT_H

#include <poll.h>

#include "process/child_pipes.h"

/* All members are private. */
struct check_output {
	struct child_pipes pipes;
	int error_fd;
	int output_fd; /* -1 if both streams have one destination, and so share error_fd */
	int write_errors[3]; /* negative errno for each stream, or 0 */
};

#define CHECK_OUTPUT_INIT { .pipes = CHILD_PIPES_INIT, .error_fd = -1, .output_fd = -1 }

/* Create the pipes and files. Return 0 or a negative errno. Release the output in either case. */
[[nodiscard]] int check_output_open(struct check_output *o);

/*
 * In the check's process, redirect the standard streams to /dev/null and the pipes. It does not
 * allocate. Return 0 or a negative errno.
 */
[[nodiscard]] int check_output_redirect(const struct check_output *o);

/* Return the poll entry for stream 1 or 2. Call check_output_advance when it is ready. */
struct pollfd check_output_event(const struct check_output *o, int stream);

/* Store one piece of each stream, without blocking. Return false if there was none. */
bool check_output_advance(struct check_output *o);

/*
 * Store the rest once the check has exited, and close the pipes. If it has succeeded, first wait up
 * to CHILD_LINGER_MS for background processes, and warn if one still holds a pipe. Later output is
 * discarded, without SIGPIPE.
 */
void check_output_end(struct check_output *o, bool has_succeeded);

/* Return a negative errno if standard output could not be stored completely, and otherwise 0. */
[[nodiscard]] int check_output_verify(const struct check_output *o);

/* Copy all output so far to this process's streams. Return 0 or a negative errno. */
[[nodiscard]] int check_output_deliver(const struct check_output *o);

/*
 * Log the last lines of standard error. Standard output may be a secret, so its last lines are
 * shown only if it leads to a terminal, or to the same file as standard error.
 */
void check_output_show_end(const struct check_output *o);

/* Discard the files. */
void check_output_release(struct check_output *o);

#endif
