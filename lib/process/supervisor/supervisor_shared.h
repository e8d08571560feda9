/*
 * Defines the shared memory and the pipes through which the three processes of a supervisor
 * communicate: the calling tool (the owner), the guard and the command's parent.
 * process/supervisor/supervisor.h describes their roles. Private to process/supervisor/supervisor*.
 */
#ifndef PROCESS_SUPERVISOR_SUPERVISOR_SHARED_H
#define PROCESS_SUPERVISOR_SUPERVISOR_SHARED_H

#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>

#include "process/signal_witness.h"
#include "process/supervisor/supervisor.h"

#define SUPERVISOR_PARENT_NAME "lease-parent"

enum {
	SUPERVISOR_VARIABLES_BYTES = 2048,
	SUPERVISOR_LATE_MS = 50, /* delay before the guard acts, and again before the owner does */
	SUPERVISOR_SURVIVORS_MS = 200, /* interval of the checks whether survivors have ended */
	SUPERVISOR_RUN = 0x80, /* a control byte; most others are signal numbers */
	SUPERVISOR_END_INPUT = 0x81,
	SUPERVISOR_FROM_TERMINAL = 0x40, /* flag added to a signal number */
	SUPERVISOR_WAKE = 0
};

enum supervisor_state {
	SUPERVISOR_STATE_WAITING,
	SUPERVISOR_STATE_RUNNING,
	SUPERVISOR_STATE_ENDED
};

struct supervisor_page {
	_Atomic uint64_t term_ms, kill_ms;
	_Atomic int state; /* enum supervisor_state; once ENDED, the members below are final */
	_Atomic pid_t command; /* 0 until it has started */
	_Atomic bool was_signaled; /* the supervisor has begun to terminate the processes */
	_Atomic bool is_late; /* see supervisor_result */
	_Atomic int status; /* from waitpid */
	uint64_t ended_ms;
	int error; /* errno of fork or exec, or 0 */
	unsigned left;
	char awaited[DESCENDANTS_TEXT_BYTES];
	char names[DESCENDANTS_TEXT_BYTES];
	char workers[DESCENDANTS_TEXT_BYTES]; /* those terminated in other sessions, or empty */
	_Atomic bool has_survivors; /* `names` has the processes that could not be killed */
	_Atomic bool is_awaiting; /* `awaited` is valid */
	_Atomic bool is_sheltering; /* the parent stays after the command has ended */
	_Atomic bool is_reusable; /* the parent stays to run another command */
	int has_expired, was_killed;
	char variables[SUPERVISOR_VARIABLES_BYTES]; /* "A=1\0B=2\0\0" */
	_Atomic bool is_interrupted; /* see supervisor_note_interrupt */
	bool has_answered_interrupt; /* see supervisor_result */
	/*
	 * The witness is the parent. A lasting supervisor's command has its own session, which only
	 * a signal to all processes reaches, so the witness is then the guard, which has one too.
	 */
	struct signal_witness witness;
	_Atomic bool awaits_witness; /* see supervisor_note_signal */
};

struct supervisor_channels {
	struct supervisor_page *page;
	struct supervisor_config config;
	int control[2]; /* owner to parent; closes when the owner exits */
	int status_pipe[2]; /* parent to owner; a byte announces news in the page */
	int line[2]; /* owner to command; -1 without has_line */
	int orders[2]; /* owner to parent, for supervisor_run_next; -1 without is_lasting */
	int command_line_fd; /* the number of line[0] in the command */
};

/*
 * Set is_late if the deadline has passed, and the command has exited without a signal from the
 * supervisor. After a pause of the host, any of the three processes can be the first to see that.
 */
void supervisor_note_late_exit(struct supervisor_page *page);

/* Kill all descendants. If some may not be signaled, name them in the page and return false. */
bool supervisor_kill(const struct supervisor_channels *ends);

/* Run the guard or the parent process. */
[[noreturn]] void supervisor_guard(const struct supervisor_channels *ends);
[[noreturn]] void supervisor_parent(const struct supervisor_channels *ends);

/*
 * Record a pending SIGINT for the command. A child inherits no pending signal, and a signal from
 * the terminal is not forwarded, so each process calls this just before it starts the next.
 */
void supervisor_note_interrupt(struct supervisor_page *page);

#endif
