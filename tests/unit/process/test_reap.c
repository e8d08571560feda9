/*
 * Tests of the reaping of a helper process.
 */
#include "process/reap.h"

#include <signal.h>
#include <sys/syscall.h>

#include "unit/unit.h"

static unsigned signal_count;

int kill(pid_t pid, int number)
{
	signal_count++;
	return (int)syscall(SYS_kill, pid, number);
}

/* The ID of a reaped process may already belong to another one. */
static void test_reap__a_helper_is_signaled_only_while_it_is_stopped(void **state)
{
	const pid_t helper = fork();

	(void)state;
	assert_true(helper >= 0);
	if (helper == 0)
		_exit(raise(SIGSTOP));
	reap_helper(helper);
	assert_int_equal(waitpid(helper, NULL, WNOHANG), -1);
	reap_helper(helper);
	assert_int_equal(signal_count, 1);
}
