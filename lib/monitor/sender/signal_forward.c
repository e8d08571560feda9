/*
 * Signal forwarding. A signal that was inherited as ignored stays ignored, as nohup(1) requires.
 */
#include "monitor/sender/signal_forward.h"

#include <signal.h>
#include <unistd.h>

#include "base/banned.h"

static void forward(struct signal_forward *f, int number)
{
	if (f->command != NULL)
		child_task_signal(f->command, number);
	else
		loop_stop(f->loop);
}

static void on_term(void *arg)
{
	struct signal_forward *f = arg;

	f->stop_signal = SIGTERM;
	forward(f, SIGTERM);
}

static void on_hangup(void *arg)
{
	forward(arg, SIGHUP);
}

/* In the foreground, the terminal has already sent SIGINT to the command. */
static void on_interrupt(void *arg)
{
	struct signal_forward *f = arg;

	f->stop_signal = SIGINT;
	if (f->command == NULL || tcgetpgrp(STDIN_FILENO) != getpgrp())
		forward(f, SIGINT);
}

static void catch_signal(struct signal_forward *f, int number, loop_fn *on_signal)
{
	struct sigaction now;

	if (sigaction(number, NULL, &now) < 0 || now.sa_handler != SIG_IGN)
		loop_signal(f->loop, number, on_signal, f);
}

void signal_forward_install(struct signal_forward *f)
{
	catch_signal(f, SIGTERM, on_term);
	catch_signal(f, SIGINT, on_interrupt);
	catch_signal(f, SIGHUP, on_hangup);
}
