/*
 * Forwards termination and control signals (see child_forwarded_signals) from hbmon to the user's
 * command that it runs. While no command is running, a termination signal stops the event loop, and
 * a control signal has no effect.
 *
 * A signal from the terminal is normally not forwarded, because the terminal sends it to the
 * command too. It is forwarded if the command has left hbmon's process group, or if it is a hangup
 * that only hbmon has received, as the session leader. Nor is a termination signal forwarded that
 * the command's witness gets too (process/signal_witness.h).
 */
#ifndef HBMON_SENDER_SIGNAL_FORWARD_H
#define HBMON_SENDER_SIGNAL_FORWARD_H

#include <signal.h>

#include "process/child_loop.h"

struct signal_forward {
	struct loop *loop;
	struct child_task *command; /* the running command, which the caller sets; or NULL */
	volatile sig_atomic_t stop_signal; /* the last SIGTERM or SIGINT received, or 0 */
};

/*
 * Install the signal handlers. A signal that is already ignored, as under nohup(1), stays ignored.
 * forward must stay valid until its loop is freed.
 */
void signal_forward_install(struct signal_forward *forward);

/*
 * Return the last termination signal that this process has received, even if the loop has not
 * handled it yet, or 0 if there was none.
 */
int signal_forward_last_received(void);

#endif
