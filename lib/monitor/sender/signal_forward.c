/*
 * A signal that is ignored stays so, as nohup(1) wants it.
 */
#include "monitor/sender/signal_forward.h"

#include <signal.h>
#include <unistd.h>

#include "base/banned.h"

static void pass(struct relay *r, int number)
{
	if (r->command != NULL)
		child_task_signal(r->command, number);
	else
		loop_stop(r->loop);
}

static void on_term(void *arg)
{
	struct relay *r = arg;

	r->stop_signal = SIGTERM;
	pass(r, SIGTERM);
}

static void on_hangup(void *arg)
{
	pass(arg, SIGHUP);
}

/* From a terminal the command has it already. */
static void on_interrupt(void *arg)
{
	struct relay *r = arg;

	r->stop_signal = SIGINT;
	if (r->command == NULL || tcgetpgrp(STDIN_FILENO) != getpgrp())
		pass(r, SIGINT);
}

static void catch_signal(struct relay *r, int number, loop_fn *on_signal)
{
	struct sigaction now;

	if (sigaction(number, NULL, &now) < 0 || now.sa_handler != SIG_IGN)
		loop_signal(r->loop, number, on_signal, r);
}

void relay_signals(struct relay *r)
{
	catch_signal(r, SIGTERM, on_term);
	catch_signal(r, SIGINT, on_interrupt);
	catch_signal(r, SIGHUP, on_hangup);
}
