/*
 * Saves the process attributes that hbmon has inherited, such as the signal mask, and restores them
 * before hbmon replaces itself with the user's command.
 *
 * Some system calls are not checked for errors. They can fail only for an attribute that cannot
 * have changed anyway, such as the disposition of SIGKILL.
 */
#include "bin/hbmon/live/inherited.h"

#include <errno.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/banned.h"

void inherited_save(struct inherited *state)
{
	struct sigaction action;

	*state = (struct inherited){ .is_subreaper = 0 };
	sigemptyset(&state->ignored);
	for (int number = 1; number < NSIG; number++)
		if (sigaction(number, NULL, &action) == 0 && action.sa_handler == SIG_IGN)
			sigaddset(&state->ignored, number);
	(void)sigprocmask(SIG_BLOCK, NULL, &state->blocked);
	(void)getrlimit(RLIMIT_NOFILE, &state->open_files);
	(void)prctl(PR_GET_CHILD_SUBREAPER, &state->is_subreaper);
}

int inherited_exec(const struct inherited *state, char *const *argv)
{
	(void)prctl(PR_SET_CHILD_SUBREAPER, (unsigned long)state->is_subreaper);
	(void)setrlimit(RLIMIT_NOFILE, &state->open_files);
	for (int number = 1; number < NSIG; number++) {
		struct sigaction action = { .sa_handler = SIG_DFL };

		if (sigismember(&state->ignored, number) == 1)
			action.sa_handler = SIG_IGN;
		(void)sigaction(number, &action, NULL);
	}
	(void)sigprocmask(SIG_SETMASK, &state->blocked, NULL);
	(void)execvp(argv[0], argv);
	return -errno;
}
