/*
 * Runs a command until a deadline that the caller keeps extending, such as the expiry of a lease.
 * At the deadline, the command and all of its descendants get SIGTERM, and later SIGKILL, even if
 * they have left the session. This works whatever happens to the caller, because three processes
 * supervise the command:
 *
 *	owner		the caller; it extends the deadline, and receives the result
 *	  guard		a child of the owner, in a session of its own
 *	    parent	a child of the guard; it starts the command, and stays in the owner's
 *			process group, so that the command can use the terminal
 *	      command
 *
 * Each of the three supervising processes adopts the orphans below it and enforces the deadline, so
 * any two of them may be killed or stopped simultaneously. If all three are killed together, the
 * command dies with them, but its descendants do not.
 *
 * A process that the supervisor is not permitted to signal, as after sudo, is called a *survivor*.
 * A warning names it, and the command does not count as ended until every survivor has exited.
 *
 *	supervisor_open(&l, &config, &err);			the command does not start yet
 *	supervisor_extend(l, term_ms, kill_ms);
 *	supervisor_run(l, variables);
 *	while (!supervisor_has_ended(l, &result))
 *		...poll supervisor_fd(l) for at most supervisor_left_ms(l); extend the deadline...
 *	supervisor_free(l);
 *
 * A timer in the owner would not suffice: if the owner were killed or stopped, its lease would
 * expire, and the command would run concurrently with that of the lock's next holder. With a
 * supervisor, the command continues only while the owner keeps extending the deadline. For example,
 * with a lease of 15 seconds:
 *
 *	 0 s	The owner sets SIGTERM for 12 s and SIGKILL for 14 s, and runs the command.
 *	 5 s	The owner renews the lease, and extends those times to 17 s and 19 s.
 *	 6 s	The owner is stopped by SIGSTOP. The command continues.
 *	17 s	The parent sends SIGTERM to the command and its descendants.
 *	19 s	The parent sends SIGKILL to those that remain.
 *	20 s	The lease expires, and another host can safely start its command.
 *	30 s	The owner resumes, and supervisor_has_ended reports SUPERVISOR_EXPIRED.
 *
 * A *lasting* supervisor runs one command after another, which saves two forks for each. It is
 * reusable for as long as every command has ended by itself, and has left no process.
 *
 * The owner must block the signals that it forwards, and must start no other child while the
 * supervisor is open. Its earlier children, such as the tee of a shell's `2> >(tee log)`, are never
 * signaled, but they may be reaped.
 */
#ifndef PROCESS_SUPERVISOR_SUPERVISOR_H
#define PROCESS_SUPERVISOR_SUPERVISOR_H

#include <signal.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "process/descendants.h"

struct supervisor;

enum supervisor_end {
	SUPERVISOR_DONE, /* the command exited before the deadline was enforced */
	SUPERVISOR_EXPIRED, /* the deadline passed, or the parent was killed; no process is left */
	SUPERVISOR_NOT_RUN /* the command could not be started: see `error` */
};

/*
 * What to do with background processes that outlive the command (leftovers). If the deadline passes
 * while the supervisor is still waiting, all of them are terminated, including any daemons.
 */
enum supervisor_leftovers {
	/*
	 * Wait for those in the session in which the command has started, and leave the others.
	 * After a termination signal, also terminate those that had not detached when it came
	 * (process/supervisor/daemons.h).
	 */
	SUPERVISOR_LEAVE_DAEMONS,
	SUPERVISOR_WAIT, /* wait for all */
	SUPERVISOR_LEAVE, /* wait for none */
	/*
	 * Like SUPERVISOR_LEAVE if the command succeeds, and like SUPERVISOR_LEAVE_DAEMONS if it
	 * fails. If the command is killed, terminate all its processes.
	 */
	SUPERVISOR_LEAVE_AFTER_SUCCESS,
	SUPERVISOR_KILL /* terminate those that remain after the grace period */
};

struct supervisor_result {
	enum supervisor_end end;
	unsigned code; /* exit status, or 128 + the signal number, as in the shell */
	uint64_t ended_ms; /* when the command exited, by clock_now_ms; 0 if not observed */
	/*
	 * The command died of a signal, or exited with the status by which a shell reports a killed
	 * child, such as 137.
	 */
	bool was_killed;
	/*
	 * The command exited by itself, but that was first seen after the time for SIGKILL, as when
	 * the whole host was paused. It may have run past the deadline, even with SUPERVISOR_DONE.
	 */
	bool is_late;
	/*
	 * The command has received SIGINT, and none has arrived after its exit. Its status is then
	 * its response to Ctrl-C; see cancel_mark_handled.
	 */
	bool has_answered_interrupt;
	bool had_survivors; /* some processes could not be signaled, but have exited since */
	/*
	 * The number of background processes that were left running as daemons, or were terminated.
	 */
	unsigned left;
	char names[DESCENDANTS_TEXT_BYTES]; /* the daemons left running: "nginx (4711), ..." */
	int error; /* for SUPERVISOR_NOT_RUN: a negative errno */
};

struct supervisor_config {
	char *const *argv; /* borrowed */
	sigset_t mask; /* the command's signal mask */
	enum supervisor_leftovers leftovers;
	enum descendants_scope scope; /* the processes that are awaited and terminated */
	/*
	 * Protect the processes that are left running from enclosing supervisors
	 * (process/supervisor/shelter.h).
	 */
	bool shelters;
	/*
	 * Time from SIGTERM to SIGKILL. With SUPERVISOR_KILL, also the time from the command's exit
	 * until its background processes get SIGTERM.
	 */
	uint64_t grace_ms;
	/*
	 * A descriptor to keep open until all three supervising processes have exited, or -1. It
	 * can hold a file lock for the command; see also store_set_liveness.
	 */
	int liveness_fd;
	/*
	 * liveness_fd holds a file lock that must outlast the command even if an enclosing tool
	 * kills the supervisor. That tool then kills the guard last; see process/descendants.h.
	 */
	bool keeps_lock;
	/*
	 * Run each command with supervisor_run_next, in a session of its own, and with /dev/null as
	 * its input. argv, has_line and before_exec must not be set.
	 */
	bool is_lasting;
	int kept_fd; /* another descriptor to keep open like liveness_fd; 0: none */
	/*
	 * The writing end of the command's input, or 0. The parent keeps it open until
	 * supervisor_end_input, so that the owner's death does not look like the end of the input.
	 */
	int input_fd;
	bool has_line; /* give the command a pipe from the owner; see supervisor_line_fd */
	/* Called just before exec, in a process forked by supervisor_open; see child_config. */
	int (*before_exec)(void *arg);
	void *arg;
};

/*
 * Fork the guard and the parent, without running the command yet. Return 0 or a negative errno. The
 * caller becomes a subreaper (PR_SET_CHILD_SUBREAPER).
 */
[[nodiscard]] int supervisor_open(struct supervisor **out, const struct supervisor_config *config,
				  struct err *err);

/* Terminate a command that is still running, and free the supervisor. Accepts NULL. */
void supervisor_free(struct supervisor *s);

/*
 * Set the times of SIGTERM and SIGKILL, as values of clock_now_ms with term_ms <= kill_ms. Until
 * the first call, there is no deadline.
 */
void supervisor_extend(struct supervisor *s, uint64_t term_ms, uint64_t kill_ms);

/*
 * Run the command. variables is a NULL-terminated list of changes to its environment: "NAME=value"
 * sets a variable, and "NAME" removes one. The strings are copied, and together with their
 * terminators must be shorter than SUPERVISOR_VARIABLES_BYTES.
 */
void supervisor_run(struct supervisor *s, const char *const *variables);

/* Like supervisor_run, for a lasting supervisor. outputs become the command's streams 1 and 2. */
void supervisor_run_next(struct supervisor *s, char *const *argv, const char *const *variables,
			 const int outputs[static 2]);

/*
 * After the end of a command, prepare a lasting supervisor for the next, without a deadline. Return
 * false if it cannot run another.
 */
[[nodiscard]] bool supervisor_reuse(struct supervisor *s);

/*
 * Redirect the caller's standard input and output to /dev/null, so that the command alone can close
 * its pipes. Call this after supervisor_open.
 */
void supervisor_drop_streams(void);

/* Close the parent's copy of input_fd, if it has one. */
void supervisor_end_input(struct supervisor *s);

/*
 * Forward a signal to the command. is_from_terminal means that the terminal has sent the signal to
 * the whole process group. A signal that has reached that group, by this argument or by
 * process/signal_witness.h, is forwarded only to processes that have left the group.
 *
 * If the command has already exited, a termination signal is instead sent as SIGTERM to the
 * background processes that the supervisor is waiting for.
 */
void supervisor_signal(struct supervisor *s, int number, bool is_from_terminal);

/*
 * Announce that the deadline is about to be moved forward because of a termination signal. The
 * command then gets no SIGTERM if that is being sent to all processes. For a lasting supervisor.
 */
void supervisor_note_signal(struct supervisor *s);

/*
 * Return the names of the background processes that the supervisor is still waiting for one second
 * after the command has exited. The names are returned only once; all other calls return NULL. Call
 * this after each call of supervisor_has_ended, which consumes the notification. The string belongs
 * to the supervisor.
 */
const char *supervisor_awaited_names(struct supervisor *s);

/*
 * Return the names of the processes that could not be signaled (survivors), once
 * supervisor_has_ended has found any, and otherwise NULL.
 */
const char *supervisor_survivors(const struct supervisor *s);

/* Return whether the command's program has been executed. No descriptor announces that. */
bool supervisor_has_started(const struct supervisor *s);

/*
 * Return whether the command itself has exited with a failure. If it has left processes,
 * supervisor_fd becomes readable at that moment. Call this after each call of supervisor_has_ended.
 */
bool supervisor_has_failed(const struct supervisor *s);

/*
 * With has_line, return the descriptor number under which the command can read the lines that the
 * owner sends with supervisor_write_line. The command reads end-of-file after supervisor_close_line
 * or supervisor_free.
 */
int supervisor_line_fd(const struct supervisor *s);

/* Send a short line to the command. The line is dropped if the pipe is full or closed. */
void supervisor_write_line(struct supervisor *s, const char *line);

/*
 * Close the pipe of supervisor_write_line, which asks the command to stop. If the command is still
 * running, its result will be SUPERVISOR_EXPIRED, because its work may be unfinished.
 */
void supervisor_close_line(struct supervisor *s);

/* Return a descriptor that becomes readable when the command may have exited, or -1. */
int supervisor_fd(const struct supervisor *s);

/*
 * Return the longest time that the owner may wait before it calls supervisor_has_ended, or
 * UINT64_MAX if there is no deadline.
 */
uint64_t supervisor_left_ms(const struct supervisor *s);

/*
 * Return whether the command has finished, and if so store the result. If the guard and the parent
 * have failed to enforce the deadline, kill all descendants first.
 */
bool supervisor_has_ended(struct supervisor *s, struct supervisor_result *out);

#endif
