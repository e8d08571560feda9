/*
 * Runs the commands with which `hbmon until` and the option --unless test a condition. One run of
 * such a command is called a check. Its output is captured, and it is terminated at a deadline.
 *
 * While a runner is open, the termination signals are blocked, and are reported by cancel_signal.
 */
#ifndef HBMON_LIVE_CHECK_RUNNER_H
#define HBMON_LIVE_CHECK_RUNNER_H

#include "base/arena.h"
#include "cli/wait_notice.h"
#include "process/supervisor/supervisor.h"
#include "bin/hbmon/live/check_output.h"

struct live_check {
	char *const *argv;
	bool is_shell_text;
	bool has_null_input; /* it reads /dev/null, whatever check_runner_guard_input has chosen */
	/* Of the latest run. */
	struct check_output output;
	struct supervisor_result result;
};

struct check_runner {
	uint64_t deadline_ms; /* by clock_now_ms; UINT64_MAX for none */
	void (*on_long_wait)(void *arg); /* called once, as cli/wait_notice says; may be NULL */
	void *arg;
	/* private */
	struct wait_notice notice;
	sigset_t mask; /* the original signal mask */
	int signal_fd;
	int input[2]; /* the silent pipe that checks read; without a writer, they read /dev/null */
	bool is_input_idle; /* the caller's input is a stream with neither data nor an end yet */
	struct live_check *running; /* or NULL */
};

/* Return the check for a shell text. Its words belong to the arena. */
struct live_check check_runner_shell_check(struct arena *arena, const char *text);

/* Log a hint if a check's exit status may be due to a shell function that is not exported. */
void check_runner_explain_status(const struct live_check *check, unsigned code);

/*
 * Initialize the private members, and block the signals. Return 0 or a negative errno. Release the
 * runner in either case.
 */
[[nodiscard]] int check_runner_open(struct check_runner *r);

/*
 * Keep the checks from mistaking the input that is withheld from them for an empty one. Without
 * this call, they read /dev/null. Return 0 or a negative errno.
 */
[[nodiscard]] int check_runner_guard_input(struct check_runner *r);

/* Return whether a check that reads its input would block. */
bool check_runner_withholds_input(const struct check_runner *r);

/*
 * Run a check, and store its output and result in it. No other child may be running whose status is
 * needed. Return 0, or a negative errno if the pipes or the supervisor cannot be set up.
 */
[[nodiscard]] int check_runner_run(struct check_runner *r, struct live_check *check,
				   struct err *err);

/*
 * Sleep for pause_ms, or until the deadline, a signal, or until fd (which may be -1) is readable.
 */
void check_runner_pause(struct check_runner *r, uint64_t pause_ms, int fd);

/* Close the descriptors, and restore the signal mask. */
void check_runner_release(struct check_runner *r);

#endif
