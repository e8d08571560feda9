/*
 * Forwards the signals that hbmon receives to the user's command that it runs.
 *
 * A signal that was already ignored when hbmon started stays ignored, as nohup(1) requires.
 */
#include "bin/hbmon/sender/signal_forward.h"

#include <errno.h>
#include <signal.h>

#include "os/cancel.h"
#include "os/terminal.h"
#include "process/child_run.h"

#include "base/banned.h"

/*
 * The loop does not report who sent a signal, may report the exit of the command first, and can be
 * blocked by a stalled reader of the output. So on_signal records and forwards each signal itself,
 * and wraps the loop's handler, which is the same for all signals.
 */
static struct {
	struct signal_forward *owner;
	void (*loop_handler)(int number);
	volatile sig_atomic_t last_number;
	volatile sig_atomic_t is_due[NSIG]; /* it arrived while there was no command */
} received;

/* The signal handler: record a signal, pass it to the event loop, and forward it to the command. */
static void on_signal(int number, siginfo_t *info, void *context)
{
	const struct child_task *command = received.owner->command;
	int saved_errno = errno;
	bool is_from_terminal = terminal_has_signaled_group(number, info->si_code);

	(void)context;
	cancel_note(number);
	if (child_signal_kind(number) == CHILD_SIGNAL_TERMINATION)
		received.last_number = number;
	if (number == SIGTERM || number == SIGINT)
		received.owner->stop_signal = number;
	/* The command may be starting, so keep the signal for forward_due. */
	if (command == NULL && !is_from_terminal)
		received.is_due[number] = 1;
	received.loop_handler(number); /* first, so that the loop sees it before SIGCHLD */
	if (command != NULL)
		child_task_forward(command, number, is_from_terminal);
	errno = saved_errno;
}

/* Forward the signals that arrived while the command was being started. */
static void forward_due(void *arg)
{
	const struct signal_forward *f = arg;

	for (int number = 1; number < NSIG; number++) {
		if (received.is_due[number] && f->command != NULL)
			child_task_forward(f->command, number, /* is_from_terminal */ false);
		received.is_due[number] = 0;
	}
}

static void on_termination(void *arg)
{
	struct signal_forward *f = arg;

	forward_due(f);
	if (f->command == NULL)
		loop_stop(f->loop);
}

/* sigaction cannot fail for these signals. */
static void catch_signal(struct signal_forward *f, int number)
{
	bool terminates = child_signal_kind(number) == CHILD_SIGNAL_TERMINATION;
	struct sigaction action;

	loop_signal(f->loop, number, terminates ? on_termination : forward_due, f);
	(void)sigaction(number, NULL, &action);
	received.loop_handler = action.sa_handler;
	action.sa_sigaction = on_signal;
	action.sa_flags |= SA_SIGINFO;
	/* A later signal must not overtake one that awaits the witness. */
	sigfillset(&action.sa_mask);
	(void)sigaction(number, &action, NULL);
}

void signal_forward_install(struct signal_forward *f)
{
	sigset_t forwarded = child_forwarded_signals(), before;

	/* A signal that reached only the loop's handler would not be forwarded. */
	(void)sigprocmask(SIG_BLOCK, &forwarded, &before); /* cannot fail */
	received.owner = f;
	for (int number = 1; number < NSIG; number++)
		if (sigismember(&forwarded, number) == 1)
			catch_signal(f, number);
	(void)sigprocmask(SIG_SETMASK, &before, NULL); /* cannot fail */
}

int signal_forward_last_received(void)
{
	return received.last_number;
}
