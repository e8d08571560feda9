/*
 * Tests of how a tool ends after SIGINT.
 */
#include "os/cancel.h"

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "unit/unit.h"

/* Return the wait status of a process that exits with this code while a SIGINT is pending. */
static int status_after_interrupt(enum exit_code code)
{
	pid_t child = fork();
	sigset_t interrupt;
	int status;

	if (child == 0) {
		(void)signal(SIGINT, SIG_DFL); /* a background job ignores it */
		sigemptyset(&interrupt);
		sigaddset(&interrupt, SIGINT);
		(void)sigprocmask(SIG_BLOCK, &interrupt, NULL);
		(void)raise(SIGINT);
		_exit((int)cancel_exit(code));
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	return status;
}

static void test_cancel__a_pending_sigint_kills_unless_the_status_needs_attention(void **state)
{
	(void)state;
	assert_int_equal(status_after_interrupt(EXIT_YES), W_EXITCODE(0, SIGINT));
	assert_int_equal(status_after_interrupt(EXIT_UNKNOWN), W_EXITCODE(EXIT_UNKNOWN, 0));
	assert_int_equal(status_after_interrupt(EXIT_MIXED), W_EXITCODE(EXIT_MIXED, 0));
}
