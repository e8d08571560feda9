/*
 * Signals that ask this process to end: they go to the command that it runs, or end the loop where
 * there is none.
 */
#ifndef MONITOR_SENDER_SIGNAL_FORWARD_H
#define MONITOR_SENDER_SIGNAL_FORWARD_H

#include "process/child_loop.h"

struct signal_forward {
	struct loop *loop;
	struct child_task *command; /* NULL: none */
	int stop_signal; /* the last SIGTERM or SIGINT that this process received, or 0 */
};

/* The relay lives as long as the loop. */
void signal_forward_install(struct signal_forward *r);

#endif
