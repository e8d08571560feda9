/*
 * Runs the checks of `hbmon until` and of the option --unless.
 *
 * Each check has its own supervisor process, which enforces the deadline even if hbmon is killed.
 * Each check also has its own output pipes, so a daemon that an earlier check has started cannot
 * write to them.
 */
#include "bin/hbmon/live/check_runner.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/array.h"
#include "base/mem.h"
#include "base/num.h"
#include "os/cancel.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "process/child_run.h"
#include "process/reap.h"
#include "process/shell.h"
#include "bin/hbmon/action/command_check.h"

#include "base/banned.h"

/* The minimum time for a check that starts near the deadline. */
static constexpr uint64_t LAST_CHECK_MS = 1000;
static constexpr uint64_t GRACE_MS = 2000; /* from SIGTERM to SIGKILL */

/* --- Signals. */

int check_runner_open(struct check_runner *runner)
{
	sigset_t caught = child_termination_signals(), blocked = caught;

	runner->input[0] = runner->input[1] = -1;
	wait_notice_init(&runner->notice, clock_now_ms());
	sigaddset(&blocked, SIGPIPE); /* a supervisor may exit just before a message to it */
	(void)sigprocmask(SIG_BLOCK, &blocked, &runner->mask); /* cannot fail */
	runner->signal_fd = signalfd(-1, &caught, SFD_CLOEXEC | SFD_NONBLOCK);
	return runner->signal_fd < 0 ? -errno : 0;
}

static void read_signals(struct check_runner *runner)
{
	struct signalfd_siginfo info;

	while (fd_read(runner->signal_fd, &info, sizeof(info)) == sizeof(info))
		cancel_note((int)info.ssi_signo);
}

void check_runner_release(struct check_runner *runner)
{
	sigset_t pipe;

	for (int i = 0; i < 2; i++)
		fd_release(runner->input[i]);
	fd_release(runner->signal_fd);
	sigemptyset(&pipe);
	sigaddset(&pipe, SIGPIPE);
	(void)sigtimedwait(&pipe, NULL, &(struct timespec){ 0 }); /* discard it, if it is pending */
	(void)sigprocmask(SIG_SETMASK, &runner->mask, NULL); /* cannot fail */
}

/* --- Input. */

/*
 * Choose the standard input of the checks. They never get the caller's input, which may be a loop's
 * list or the script itself.
 *
 * If that input is closed, a device or an empty file, they read /dev/null. Otherwise they read a
 * pipe that stays silent, because at a false end of input, psql or ssh would succeed without
 * running a here-document.
 */
int check_runner_guard_input(struct check_runner *runner)
{
	int64_t offset = lseek(STDIN_FILENO, 0, SEEK_CUR);
	struct stat st;
	char byte;

	if (fd_stat(STDIN_FILENO, &st) < 0 || S_ISCHR(st.st_mode))
		return 0;
	/* The size cannot tell whether a file is empty, because it is 0 in /proc. */
	if (offset >= 0 && fd_read_at(STDIN_FILENO, &byte, 1, (uint64_t)offset) == 0)
		return 0;
	runner->is_input_idle = S_ISFIFO(st.st_mode) || S_ISSOCK(st.st_mode);
	return pipe2(runner->input, O_CLOEXEC) < 0 ? -errno : 0;
}

bool check_runner_withholds_input(const struct check_runner *runner)
{
	return runner->input[1] >= 0;
}

/* Pass on the end of a readable stream if it is empty. cron closes its pipe after the start. */
static void examine_input(struct check_runner *runner)
{
	int size;

	runner->is_input_idle = false;
	if (ioctl(STDIN_FILENO, FIONREAD, &size) < 0 || size > 0)
		return;
	fd_release(runner->input[1]);
	runner->input[1] = -1;
}

/* --- Checks. */

struct live_check check_runner_shell_check(struct arena *arena, const char *text)
{
	char *guarded = command_check_guard_negation(text);
	const struct shell_command command = { .kind = SHELL_CONDITION, .text = guarded };
	char *const *argv = shell_argv(arena, command);

	mem_free(guarded);
	return (struct live_check){ .argv = argv,
				    .is_shell_text = true,
				    .output = CHECK_OUTPUT_INIT };
}

void check_runner_explain_status(const struct live_check *check, unsigned code)
{
	if (check->is_shell_text && code == EXIT_NOT_FOUND)
		log_hint("if the missing command is a function of your shell, first run: "
			 "export -f FUNCTION");
}

/*
 * Sleep until fd (which may be -1) is readable, output or a signal arrives, or limit_ms has passed.
 * Return whether fd is readable.
 */
static bool await_event(struct check_runner *runner, int fd, uint64_t limit_ms)
{
	struct check_output none = CHECK_OUTPUT_INIT;
	struct check_output *output = runner->running != NULL ? &runner->running->output : &none;
	/* Watch standard input while it is not yet known whether it is empty. */
	struct pollfd fds[] = { { .fd = runner->is_input_idle ? STDIN_FILENO : -1,
				  .events = POLLIN },
				{ .fd = runner->signal_fd, .events = POLLIN },
				{ .fd = fd, .events = POLLIN },
				check_output_event(output, STDOUT_FILENO),
				check_output_event(output, STDERR_FILENO) };
	uint64_t now_ms = clock_now_ms();

	if (wait_notice_is_due(&runner->notice, now_ms) && cancel_signal() == 0 &&
	    now_ms < runner->deadline_ms && runner->on_long_wait != NULL)
		runner->on_long_wait(runner->arg);
	limit_ms = num_min(limit_ms, wait_notice_left_ms(&runner->notice, now_ms));
	/* The result is not needed, because the callers check again. */
	(void)poll(fds, ARRAY_COUNT(fds), (int)num_min(limit_ms, INT32_MAX));
	if (fds[0].revents != 0) /* standard input has data, or has ended */
		examine_input(runner);
	(void)check_output_advance(output); /* the next poll reports any more output */
	read_signals(runner);
	return fds[2].revents != 0;
}

void check_runner_pause(struct check_runner *runner, uint64_t pause_ms, int fd)
{
	uint64_t now_ms = clock_now_ms();
	uint64_t end_ms = num_min(now_ms + pause_ms, runner->deadline_ms);

	for (; now_ms < end_ms && cancel_signal() == 0; now_ms = clock_now_ms())
		if (await_event(runner, fd, end_ms - now_ms))
			return;
}

/*
 * Wait for the end of a check, and store it in result. The supervisor terminates the check at
 * term_ms, or earlier if this function asks it to.
 */
static void follow_check(struct check_runner *runner, struct supervisor *supervisor,
			 uint64_t term_ms, struct supervisor_result *result)
{
	while (!supervisor_has_ended(supervisor, result)) {
		/*
		 * Terminate it now after a signal, or if the check has failed and only its
		 * background processes remain, which must not hold up the next check.
		 */
		if (cancel_signal() != 0 || supervisor_awaited_names(supervisor) != NULL) {
			term_ms = num_min(term_ms, clock_now_ms());
			supervisor_extend(supervisor, term_ms, term_ms + GRACE_MS);
		}
		(void)await_event(runner, supervisor_fd(supervisor),
				  supervisor_left_ms(supervisor));
	}
	if (result->end == SUPERVISOR_EXPIRED) {
		/*
		 * If the check failed by itself before term_ms, and only its background processes
		 * were terminated, it is an ordinary failure.
		 */
		bool has_failed_by_itself =
			result->code != 0 && result->ended_ms != 0 && result->ended_ms < term_ms;

		if (has_failed_by_itself)
			result->end = SUPERVISOR_DONE;
	}
}

static int redirect_streams(void *arg)
{
	const struct check_runner *runner = arg;
	int r = check_output_redirect(&runner->running->output);

	/* Without a writer for the input pipe, the check reads /dev/null. */
	if (r == 0 && runner->input[1] >= 0 && !runner->running->has_null_input &&
	    dup2(runner->input[0], STDIN_FILENO) < 0)
		return -errno;
	return r;
}

static int supervise(struct check_runner *runner, struct live_check *check, struct err *err)
{
	/*
	 * These variables are removed from the environment of a shell text. For example, an
	 * exported pipefail would make "! cat big | grep -q x" succeed.
	 */
	static const char *const bash_settings[] = { "SHELLOPTS", "BASHOPTS", "BASH_ENV", NULL };
	static const char *const none[] = { NULL };
	struct supervisor_config config = { .argv = check->argv,
					    .mask = runner->mask,
					    .leftovers = SUPERVISOR_LEAVE_AFTER_SUCCESS,
					    .grace_ms = GRACE_MS,
					    .liveness_fd = -1,
					    .before_exec = redirect_streams,
					    .arg = runner };
	struct supervisor_result *result = &check->result;
	struct supervisor *supervisor;
	uint64_t term_ms;
	int r;

	*result = (struct supervisor_result){ .end = SUPERVISOR_NOT_RUN };
	check_output_release(&check->output);
	r = check_output_open(&check->output);
	if (r < 0)
		return err_wrap(err, err_set_errno(err, r),
				"cannot create a pipe or a temporary file");
	r = supervisor_open(&supervisor, &config, err);
	if (r < 0)
		return r;
	/* The check gets SIGTERM at the deadline, but has at least LAST_CHECK_MS to run. */
	term_ms = num_max(runner->deadline_ms, clock_now_ms() + LAST_CHECK_MS);
	if (term_ms != UINT64_MAX)
		supervisor_extend(supervisor, term_ms, term_ms + GRACE_MS);
	supervisor_run(supervisor, check->is_shell_text ? bash_settings : none);
	follow_check(runner, supervisor, term_ms, result);
	supervisor_free(supervisor);
	check_output_end(&check->output, result->end == SUPERVISOR_DONE && result->code == 0);
	reap_exited();
	read_signals(runner); /* a signal to the process group may have ended the check first */
	return 0;
}

int check_runner_run(struct check_runner *runner, struct live_check *check, struct err *err)
{
	int r;

	runner->running = check;
	r = supervise(runner, check, err);
	runner->running = NULL;
	return r;
}
