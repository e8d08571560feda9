/*
 * What the three processes of a supervisor share. Private to process/supervisor*.
 */
#ifndef PROCESS_SUPERVISOR_SHARED_H
#define PROCESS_SUPERVISOR_SHARED_H

#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>

#include "process/supervisor.h"

enum {
	SUPERVISOR_VARIABLES_BYTES = 2048,
	SUPERVISOR_LATE_MS = 50, /* the guard, and later the owner, act where those below did not */
	SUPERVISOR_RUN =
		0x80, /* a byte of the owner to the parent; others are signals, 0 says: look */
	SUPERVISOR_FROM_TERMINAL = 0x40, /* beside the number of a signal */
	SUPERVISOR_WAKE = 0
};

enum supervisor_state {
	SUPERVISOR_STATE_WAITING,
	SUPERVISOR_STATE_RUNNING,
	SUPERVISOR_STATE_ENDED
};

struct supervisor_page {
	_Atomic uint64_t term_ms, kill_ms;
	_Atomic int state; /* enum supervisor_state; what follows is whole once it has ended */
	int status; /* of waitpid */
	int error; /* errno of exec, 0: it runs */
	unsigned left;
	char awaited[SUPERVISOR_NAMES_BYTES]; /* whole when a byte comes through status_pipe */
	char names[SUPERVISOR_NAMES_BYTES];
	int has_expired;
	char variables[SUPERVISOR_VARIABLES_BYTES]; /* "A=1\0B=2\0\0" */
};

struct supervisor_channels {
	struct supervisor_page *page;
	struct supervisor_config config;
	int control[2]; /* owner to parent; ends with the owner */
	int status_pipe
		[2]; /* parent to owner: a byte when it waits for leftovers; ends with the parent */
	int line[2]; /* owner to command */
};

/*
 * Removes the words of the command from this process's command line, which is a copy of the
 * owner's: `pkill -f COMMAND` must not end the guard and the parent.
 */
void supervisor_hide_argv(void);

/* What runs in the two processes; neither returns. */
_Noreturn void supervisor_guard(const struct supervisor_channels *ends);
_Noreturn void supervisor_parent(const struct supervisor_channels *ends);

#endif
