/*
 * Runs a command whose result is going to be recorded. It forwards and captures the command's
 * output, and tells a command that ended by itself from one that was cut short.
 *
 * The command runs under process/supervisor, so it and all its descendants are terminated at its
 * deadline, when this process dies, and when the command is killed. Processes that outlive a
 * success are left running. After a failure, those in this session are waited for, so that they do
 * not overlap with a retry. Termination signals are forwarded, as by process/child_run.
 */
#ifndef PROCESS_RECORDED_RUN_H
#define PROCESS_RECORDED_RUN_H

#include "base/buf.h"
#include "base/err.h"
#include "process/child_run.h"
#include "process/input_replay.h"

/* once(1) dies of this signal if it has not started its command yet, and otherwise ignores it. */
#define RECORDED_WITHDRAW_SIGNAL SIGRTMIN

struct recorded_run {
	char *const *argv;
	const char *const *variables; /* as for supervisor_run */
	uint64_t deadline_ms; /* time of SIGTERM, on clock_now_ms; UINT64_MAX: none */
	uint64_t grace_ms; /* from SIGTERM to SIGKILL */
	int liveness_fd; /* held open until the command is gone, even if this process dies; or -1 */
	struct input_replay *input; /* NULL: the command inherits standard input */
	int out_fd; /* receives the command's standard output */
	/* Receive the start of standard output and the end of standard error. */
	struct buf *out, *err;
	int (*before_exec)(void *arg); /* as in struct child_config; may be NULL */
	child_wait_fn *on_wait;
	void *arg;
};

enum recorded_end {
	RECORDED_EXITED, /* the command ended by itself */
	RECORDED_TIMED_OUT, /* the deadline passed */
	RECORDED_INTERRUPTED, /* by SIGINT, which stands for the user's Ctrl-C */
	RECORDED_KILLED /* something else cut it short, so its outcome is unknown */
};

struct recorded_result {
	enum recorded_end end;
	unsigned code; /* exit status; 0 only for RECORDED_EXITED, and 124 for a timeout */
	int end_signal; /* the first termination signal that this process received, or 0 */
	bool is_out_cut, is_err_cut; /* the captured output is truncated */
	bool is_output_held; /* see struct child_pipes */
	int input_error, output_error; /* negative errno from relaying input or output, or 0 */
};

/*
 * Run the command to completion. The caller must have called child_block_signals, and must have no
 * other children. This process ignores SIGPIPE afterwards.
 *
 * Return 0, or a negative errno if the command could not be started, which is -ENOSYS if this
 * system cannot supervise it.
 */
int recorded_run(const struct recorded_run *run, struct recorded_result *out, struct err *err)
	__attribute__((warn_unused_result));

#endif
