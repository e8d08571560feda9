/*
 * A command that runs only until a deadline, which its owner extends. After the deadline everything
 * that the command has started is asked to end (SIGTERM), and killed if it does not. This includes
 * processes that left the session, and works whatever happens to the owner:
 *
 *	owner		the caller: extends the deadline, learns how the command ended
 *	  guard		in a session of its own
 *	    parent	of the command, in the owner's process group, so that a terminal works
 *	      command
 *
 * Each of the three adopts the orphans of those below it, knows the deadline, and then kills what
 * is below it. So any two of them may be killed or stopped at once. If all three are killed in one
 * moment the command itself dies with them, but not what it has started.
 *
 *	supervisor_open(&l, &config, &err);			early: nothing runs yet
 *	supervisor_extend(l, term_ms, kill_ms);
 *	supervisor_run(l, variables);
 *	while (!supervisor_has_ended(l, &result))
 *		...poll supervisor_fd(l), at most supervisor_left_ms(l); extend...
 *	supervisor_free(l);
 *
 * The owner has no other children, and blocks the signals that it passes on.
 */
#ifndef PROCESS_SUPERVISOR_H
#define PROCESS_SUPERVISOR_H

#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

struct supervisor;

enum supervisor_end {
	SUPERVISOR_DONE, /* by itself */
	SUPERVISOR_EXPIRED, /* its time was over; nothing of it is left */
	SUPERVISOR_NOT_RUN /* error says why */
};

/* What happens to processes that outlive the command. When the time is over, all of them end. */
enum supervisor_leftovers {
	SUPERVISOR_LEAVE_DAEMONS, /* wait for those of our own session alone */
	SUPERVISOR_WAIT, /* for all */
	SUPERVISOR_LEAVE, /* all */
	SUPERVISOR_KILL /* end all that are still there after the grace time */
};

enum {
	SUPERVISOR_NAMES_BYTES = 200
};

struct supervisor_result {
	enum supervisor_end end;
	unsigned code; /* as a shell says it: 128 and the signal, where one ended it */
	unsigned left; /* daemons that were left alone, or processes that had to be ended */
	char names[SUPERVISOR_NAMES_BYTES]; /* of the former: "nginx (4711), ..." */
	int error; /* of SUPERVISOR_NOT_RUN: a negative errno */
};

struct supervisor_config {
	char *const *argv; /* stays the caller's */
	sigset_t mask; /* of the command */
	enum supervisor_leftovers leftovers;
	uint64_t grace_ms; /* from SIGTERM to SIGKILL; of SUPERVISOR_KILL also to end by itself */
	int liveness_fd; /* stays open until the last of the three has ended, or -1 */
};

/* Gets everything ready to run the command. */
int supervisor_open(struct supervisor **out, const struct supervisor_config *config,
		    struct err *err) __attribute__((warn_unused_result));

/* Ends what still runs. NULL is fine. */
void supervisor_free(struct supervisor *l);

/* When the command is asked to end, and when it is killed; points of clock_now_ms. */
void supervisor_extend(struct supervisor *l, uint64_t term_ms, uint64_t kill_ms);

/*
 * Run the command. variables is a NULL-terminated list of changes to its environment: "NAME=value"
 * sets a variable, and "NAME" removes one.
 */
void supervisor_run(struct supervisor *l, const char *const *variables);

/*
 * Forward a signal to the command, unless is_from_terminal says that it has received it already.
 * After the command has exited, a termination signal is sent as SIGTERM to the awaited processes.
 */
void supervisor_signal(struct supervisor *l, int number, bool is_from_terminal);

/*
 * The names of the processes that have been waited for since the command ended, a second ago; then
 * NULL again.
 */
const char *supervisor_awaited_names(struct supervisor *l);

/*
 * A descriptor of the command from which it may read lines that the owner writes; it ends with the
 * supervisor. Lines are dropped if no process reads them.
 */
int supervisor_line_fd(const struct supervisor *l);
void supervisor_write_line(struct supervisor *l, const char *line);

/* Can be read when the command may have ended. */
int supervisor_fd(const struct supervisor *l);

/* How long until the owner must look, whatever happens. */
uint64_t supervisor_left_ms(const struct supervisor *l);

/*
 * Whether it is over. Ends everything itself if the guard and the parent have not done so in time.
 */
bool supervisor_has_ended(struct supervisor *l, struct supervisor_result *out);

#endif
