/*
 * Tests of killing a process tree that is still forking.
 */
#include "process/descendants.h"

#include <poll.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/mem.h"
#include "os/fd.h"

#include "unit/unit.h"

enum {
	ROUNDS = 20,
	BORN_MAX = 500,
	DEAD_WITHIN_MS = 60000
};

/* Fork repeatedly. Each child leads its own process group and inherits the pipe. */
static void bear(int ready)
{
	const char byte = 0;

	for (unsigned i = 0; i < BORN_MAX; i++) {
		if (fork() == 0) {
			(void)setpgid(0, 0);
			for (;;)
				(void)pause();
		}
		if (i == 5 && fd_write(ready, span_of(&byte, 1)) < 0)
			_exit(1);
	}
	for (;;)
		(void)pause();
}

static void test_descendants__processes_forked_during_the_kill_do_not_survive(void **state)
{
	(void)state;
	for (unsigned round = 0; round < ROUNDS; round++) {
		struct descendant_tree tree = { .count = 0 };
		struct pollfd end;
		int pipes[2];
		char byte;
		pid_t pid;

		assert_int_equal(pipe(pipes), 0);
		pid = fork();
		if (pid == 0)
			bear(pipes[1]);
		fd_release(pipes[1]);
		assert_int_equal(fd_read(pipes[0], &byte, 1), 1);
		assert_true(descendants_signal_tree(&tree, pid, SIGKILL) > 5);
		assert_int_equal(waitpid(pid, NULL, 0), pid);
		/* The pipe reaches end of file when the last process exits. */
		end = (struct pollfd){ .fd = pipes[0], .events = POLLIN };
		assert_int_equal(poll(&end, 1, DEAD_WITHIN_MS), 1);
		assert_int_equal(fd_read(pipes[0], &byte, 1), 0);
		fd_release(pipes[0]);
		mem_free(tree.items);
	}
}
