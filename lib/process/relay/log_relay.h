/*
 * Passes a command's output to standard error through the log queue (os/log_queue.h).
 *
 * If standard error is a pipe or a socket, its reader could block a command by stalling, or kill it
 * by leaving. The command therefore writes to a new pipe, which a relay process copies to the
 * queue. The relay exits after the last writer, which may be a background process of the command.
 */
#ifndef PROCESS_RELAY_LOG_RELAY_H
#define PROCESS_RELAY_LOG_RELAY_H

#include <sys/types.h>

struct log_relay {
	int fd; /* the write end of the pipe, for the command */
	pid_t pid; /* 0: no relay was started */
};

/*
 * Start a relay. Return false if none is needed or none can be started. The log queue must be open,
 * or the output is lost. The relay inherits the signal mask, so block the termination signals first
 * if it is to pass on what the command writes after such a signal.
 */
[[nodiscard]] bool log_relay_start(struct log_relay *relay);

/* If a relay was started, close its pipe, and wait up to LOG_QUEUE_STALL_MS for it to exit. */
void log_relay_finish(const struct log_relay *relay);

#endif
