/*
 * Forwards termination signals to the running command.
 *
 * A signal that was inherited as ignored stays ignored, as nohup(1) requires.
 */
#include "engine/hbmon/sender/signal_forward.h"

#include <signal.h>

#include "base/banned.h"

/*
 * The loop does not report who sent a signal, and may report the exit of the command first, so
 * record_signal runs before the loop's handler, which is the same for all signals.
 */
static struct {
	void (*loop_handler)(int number);
	volatile sig_atomic_t last_number;
	volatile sig_atomic_t is_from_process[NSIG];
} received;

static void record_signal(int number, siginfo_t *info, void *context)
{
	(void)context;
	received.last_number = number;
	if (info->si_code != SI_KERNEL)
		received.is_from_process[number] = 1;
	received.loop_handler(number);
}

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

/* Forward a signal that has a key on the terminal, from where it reaches the command too. */
static void forward_unless_typed(struct signal_forward *f, int number)
{
	bool is_from_process = received.is_from_process[number] != 0;

	received.is_from_process[number] = 0;
	if (f->command == NULL || is_from_process)
		forward(f, number);
}

static void on_interrupt(void *arg)
{
	struct signal_forward *f = arg;

	f->stop_signal = SIGINT;
	forward_unless_typed(f, SIGINT);
}

static void on_quit(void *arg)
{
	forward_unless_typed(arg, SIGQUIT);
}

/* sigaction cannot fail for these signals. */
static void catch_signal(struct signal_forward *f, int number, loop_fn *on_signal)
{
	struct sigaction action;

	(void)sigaction(number, NULL, &action);
	if (action.sa_handler == SIG_IGN)
		return;
	loop_signal(f->loop, number, on_signal, f);
	(void)sigaction(number, NULL, &action);
	received.loop_handler = action.sa_handler;
	action.sa_sigaction = record_signal;
	action.sa_flags |= SA_SIGINFO;
	(void)sigaction(number, &action, NULL);
}

void signal_forward_install(struct signal_forward *f)
{
	catch_signal(f, SIGTERM, on_term);
	catch_signal(f, SIGINT, on_interrupt);
	catch_signal(f, SIGHUP, on_hangup);
	catch_signal(f, SIGQUIT, on_quit);
}

int signal_forward_last_received(void)
{
	return received.last_number;
}
