/*
 * Forwards SIGTERM, SIGINT, SIGHUP and SIGQUIT to the running command, or stops the loop if there
 * is none.
 *
 * A SIGINT or SIGQUIT from the terminal is not forwarded, because it reaches the command too.
 */
#ifndef ENGINE_HBMON_SENDER_SIGNAL_FORWARD_H
#define ENGINE_HBMON_SENDER_SIGNAL_FORWARD_H

#include "process/child_loop.h"

struct signal_forward {
	struct loop *loop;
	struct child_task *command; /* the running command, which the caller sets; or NULL */
	int stop_signal; /* the last SIGTERM or SIGINT that this process received, or 0 */
};

/*
 * Install the signal handlers. A signal that is already ignored, as under nohup(1), stays ignored.
 * r must stay valid as long as its loop runs.
 */
void signal_forward_install(struct signal_forward *r);

/*
 * Return the last of these signals that this process has received, even if the loop has not handled
 * it yet, or 0 if there was none.
 */
int signal_forward_last_received(void);

#endif
