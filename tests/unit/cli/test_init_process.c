/*
 * Tests of the init that a tool starts if it is process 1. They need no PID namespace, unlike
 * tests/e2e/common/process-1.bats.
 */
#include "cli/init_process.h"

#include <signal.h>
#include <sys/syscall.h>

#include "unit/unit.h"

static pid_t first; /* the process that takes itself for process 1 */

pid_t getpid(void)
{
	const pid_t pid = (pid_t)syscall(SYS_getpid);

	return pid == first ? 1 : pid;
}

/* Start as process 1. The tool exits with 7, unless it sends the signal *arg to process 1. */
static void run_tool(void *arg)
{
	const int number = *(int *)arg;

	(void)signal(SIGTERM, SIG_DFL);
	first = getpid();
	if (init_process_split() < 0 || getpid() == 1)
		_exit(1);
	if (number != 0 && kill(first, number) == 0)
		pause();
	_exit(7);
}

static void test_init_process__process_1_only_passes_on_signals_and_the_status(void **state)
{
	struct unit_child child;

	(void)state;
	unit_fork(&child, run_tool, &(int){ 0 });
	assert_int_equal(unit_exit_code(&child), 7);
	unit_fork(&child, run_tool, &(int){ SIGTERM });
	assert_int_equal(unit_exit_code(&child), 128 + SIGTERM);
}

static void test_init_process__another_process_does_the_work_itself(void **state)
{
	const pid_t self = getpid();

	(void)state;
	assert_int_equal(init_process_split(), 0);
	if (getpid() != self)
		_exit(1);
}
