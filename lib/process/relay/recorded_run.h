/*
 * Runs a command whose result the caller is going to store, as `once` does. This module forwards
 * and captures the command's output, and reports whether the command exited by itself or was
 * interrupted. Termination and control signals are forwarded to the command.
 *
 * The command runs under process/supervisor/supervisor. The command and all its descendants are
 * therefore terminated when its deadline passes, when this process dies, or when the command is
 * killed. If the command exits by itself and leaves background processes:
 *
 * - After a success, they are left running.
 * - After a failure, those in the command's session are waited for, so that they do not overlap
 *   with a retry.
 *
 * Processes that a nested command has already left running in a shelter
 * (process/supervisor/shelter.h) are neither terminated nor waited for.
 *
 * After the command has exited by itself, the file systems are flushed (process/flush/flush.h), so
 * that the stored result cannot become durable before the command's work. If the flush cannot be
 * confirmed, the command's outcome counts as unknown.
 */
#ifndef PROCESS_RELAY_RECORDED_RUN_H
#define PROCESS_RELAY_RECORDED_RUN_H

#include "base/err.h"
#include "process/child_run.h"
#include "process/relay/input_relay.h"
#include "process/relay/output_relay.h"

struct recorded_run {
	char *const *argv;
	const char *const *variables; /* as for supervisor_run */
	const char
		*pid_variable; /* NAME=TEXT, to which the command's process ID is added; or NULL */
	uint64_t deadline_ms; /* time of SIGTERM, on clock_now_ms; UINT64_MAX: none */
	uint64_t idle_limit_ms; /* SIGTERM also comes after this long without output; 0: never */
	uint64_t grace_ms; /* from SIGTERM to SIGKILL */
	int liveness_fd; /* held open until the command is gone, even if this process dies; or -1 */
	bool shelters; /* put the processes that are left running in a shelter */
	bool skips_flush; /* --no-sync */
	/*
	 * From recorded_run_open_lasting, or NULL. The command then has a session of its own, which
	 * no signal to a process group reaches, so a termination signal acts on all its processes
	 * as the deadline does. It gets no input, and no pid_variable.
	 */
	struct supervisor *lasting;
	struct output_relay *relay; /* open */
	struct input_relay *input; /* open; NULL: the command inherits standard input */
	unsigned *ctrl_c_count; /* counts SIGINT from the terminal, not from processes; or NULL */
	/*
	 * Called before a termination signal is forwarded, and with SIGTERM when the deadline has
	 * passed while the command is running; may be NULL.
	 */
	void (*on_signal)(void *arg, int number);
	child_wait_fn *on_wait;
	int event_fd; /* on_wait is also called when this is readable; 0: none */
	/*
	 * Called repeatedly after the command has exited; may be NULL. The run continues while this
	 * returns true. After a signal or the deadline, must_stop is set, and the wait is limited.
	 */
	bool (*is_busy)(void *arg, bool must_stop);
	void *arg;
};

/* After any end except RECORDED_EXITED, the command may or may not have done its work. */
enum recorded_end {
	RECORDED_EXITED, /* the command ended by itself */
	RECORDED_TIMED_OUT, /* the deadline or the idle limit passed */
	RECORDED_EXITED_LATE, /* set by a caller: the status says that the command timed out */
	RECORDED_INTERRUPTED, /* by SIGINT, which stands for the user's Ctrl-C */
	RECORDED_KILLED /* something else cut it short */
};

struct recorded_result {
	enum recorded_end end;
	unsigned code; /* exit status; 0 only for RECORDED_EXITED, and 124 for a timeout */
	bool was_idle; /* the end is RECORDED_TIMED_OUT, and the idle limit caused it */
	int end_signal; /* the first termination signal that this process received, or 0 */
};

/*
 * Run the command to completion. The caller must have blocked child_forwarded_signals, and must
 * start no other child meanwhile. This process ignores SIGPIPE afterwards.
 *
 * Return 0, or a negative errno if the command could not be started, which is -ENOSYS if this
 * system cannot supervise it.
 */
[[nodiscard]] int recorded_run(const struct recorded_run *run, struct recorded_result *out,
			       struct err *err);

/*
 * Set run->lasting to a supervisor that serves several runs; see is_lasting and kept_fd in
 * process/supervisor/supervisor.h. Call this while no relay is open. Return as recorded_run does.
 */
[[nodiscard]] int recorded_run_open_lasting(struct recorded_run *run, int kept_fd, struct err *err);

#endif
