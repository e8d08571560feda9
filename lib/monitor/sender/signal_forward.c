/*
 * Signal forwarding. A signal that was inherited as ignored stays ignored, as nohup(1) requires.
 */
#include "monitor/sender/signal_forward.h"

#include <signal.h>

#include "base/banned.h"

/* The loop does not report who sent a signal, so record_interrupt runs before its handler. */
static struct {
	void (*loop_handler)(int number);
	volatile sig_atomic_t is_from_process;
} interrupt;

static void record_interrupt(int number, siginfo_t *info, void *context)
{
	(void)context;
	if (info->si_code != SI_KERNEL)
		interrupt.is_from_process = 1;
	interrupt.loop_handler(number);
}

static void record_interrupts(void)
{
	struct sigaction action;

	if (sigaction(SIGINT, NULL, &action) < 0 || action.sa_handler == SIG_IGN ||
	    (action.sa_flags & SA_SIGINFO) != 0)
		return;
	interrupt.loop_handler = action.sa_handler;
	action.sa_sigaction = record_interrupt;
	action.sa_flags |= SA_SIGINFO;
	(void)sigaction(SIGINT, &action, NULL); /* cannot fail for SIGINT */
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

/* A SIGINT from the terminal has reached the command already. */
static void on_interrupt(void *arg)
{
	struct signal_forward *f = arg;
	bool is_from_process = interrupt.is_from_process != 0;

	interrupt.is_from_process = 0;
	f->stop_signal = SIGINT;
	if (f->command == NULL || is_from_process)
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
	record_interrupts();
	catch_signal(f, SIGHUP, on_hangup);
}
