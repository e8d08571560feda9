/*
 * The runner: a process that runs the command of one job, saves its output in a file, enforces its
 * timeout and stores its result. A runner keeps working if the server that started it dies. Its
 * command line is:
 *
 *	rpc --run-job ID NUMBER... COMMAND [ARG...]
 *
 * Before it starts the command, the runner durably records the state CALL_JOB_RUNNING in the job's
 * output file. If that file records no state and no runner is alive, the command has therefore not
 * run.
 *
 * If the command exits by itself, the runner flushes the file systems before it stores the result.
 * After SIGTERM, SIGINT or SIGHUP, the runner terminates the command and stores no result. The
 * recorded state then remains CALL_JOB_RUNNING, as it would after a power failure.
 */
#ifndef RPC_JOB_JOB_RUNNER_H
#define RPC_JOB_JOB_RUNNER_H

#include <sys/types.h>

#include "base/arena.h"
#include "process/child.h"
#include "bin/rpc/job/job_table.h"

#define JOB_RUNNER_OPTION "--run-job"
#define JOB_SYNC_OPT_OUT "sync = no in the method's section"

struct job_runner_config {
	const char *rpc; /* the path of this program */
	int spool_fd;
	const char *id;
	bool has_input;
	uint64_t timeout_ms, output_max; /* a timeout of 0 means none */
	char *const *argv; /* of the command */
	const struct child_variable *variables; /* added to the server's environment */
	bool forwards_output; /* also write all output to the runner's own streams */
	bool skips_sync; /* as in struct method */
};

enum {
	JOB_RUNNER_FDS = 4
};

struct job_runner_files {
	char **argv; /* of the runner */
	int inherited[JOB_RUNNER_FDS], events_fd;
};

/*
 * Open the files of a runner, which the next child process inherits, and build its command line in
 * the arena. Return 0 or a negative errno. Call job_runner_close_files in either case.
 */
[[nodiscard]] int job_runner_prepare(const struct job_runner_config *config,
				     struct job_runner_files *out, struct arena *a);

/* Close the files. Return `error` if it is negative, or else the read end of the events FIFO. */
[[nodiscard]] int job_runner_close_files(const struct job_runner_files *files, int error);

/*
 * Start a runner, and store its process ID. The caller must reap it. Return the read end of its
 * events FIFO, which ends when the runner has exited, or a negative errno.
 */
[[nodiscard]] int job_runner_start(const struct job_runner_config *config, pid_t *pid_out);

/*
 * Return the read end of the events FIFO of a live runner, -ESRCH if the job has none, or another
 * negative errno.
 */
[[nodiscard]] int job_runner_adopt(int spool_fd, const char *id);

/* Consume the pending events, and return whether the runner has exited. */
bool job_runner_has_exited(int events_fd);

enum job_runner_request {
	JOB_RUNNER_CANCEL = 'c', /* terminate the command */
	JOB_RUNNER_INPUT_COMPLETE = 'i', /* all input has been written to the pipe */
	JOB_RUNNER_WITHDRAW = 'w' /* refuse the job, unless its command has started */
};

/* Send a request to the runner. Return 0, also if it has exited, or a negative errno. */
[[nodiscard]] int job_runner_ask(int spool_fd, const char *id, enum job_runner_request request);

/* Set the state of a job that is refused. */
void job_info_set_refusal(struct job_info *info, enum call_refusal why, const char *text);

/* Run `rpc --run-job`; args begins with ID. Return the exit status. */
int job_runner_main(int count, char **args);

#endif
