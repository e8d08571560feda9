/*
 * Runs a command whose result is going to be stored. It supervises the command, captures its
 * output, and determines whether the command exited by itself or was interrupted.
 *
 * A single poll(2) waits for signals, the supervisor, the command's streams, the flush of the file
 * systems, and an optional descriptor of the caller.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "process/relay/recorded_run.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/array.h"
#include "base/exit.h"
#include "base/num.h"
#include "os/cancel.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "os/terminal.h"
#include "process/child.h"
#include "process/flush/flush.h"
#include "process/supervisor/supervisor.h"

#include "base/banned.h"

enum {
	INPUT_EVENT = 3, /* the index of the input relay among the polled descriptors */
	IDLE_SLICES = 10,
	PID_VARIABLE_BYTES = 256
};

struct run_context {
	const struct recorded_run *run;
	struct supervisor *supervisor; /* NULL unless the command is running */
	struct flush_baseline baseline;
	struct flush flush;
	int signals; /* a signalfd */
	int end_signal;
	bool has_reported_deadline;
	uint64_t deadline_ms; /* run->deadline_ms, or the earlier time of an idle timeout */
	uint64_t idle_left_ms; /* until the idle limit; 0: there is none, or it has been reached */
	uint64_t give_up_ms; /* the end of the wait for is_busy */
	char pid_variable[PID_VARIABLE_BYTES];
};

/* --- Waiting. */

/* Move the deadline forward to now. The supervisor then terminates all the command's processes. */
static void expire_now(struct run_context *r)
{
	const uint64_t term_ms = num_min(r->deadline_ms, clock_now_ms());

	supervisor_extend(r->supervisor, term_ms, term_ms + r->run->grace_ms);
}

static void note_termination(struct run_context *r, int number, bool is_from_terminal)
{
	if (number == SIGINT && is_from_terminal && r->run->ctrl_c_count != NULL)
		++*r->run->ctrl_c_count;
	cancel_note(number);
	if (r->end_signal == 0)
		r->end_signal = number;
	if (r->run->on_signal != NULL)
		r->run->on_signal(r->run->arg, number);
}

/* Read the pending signals, remember the first that terminates, and pass them to the command. */
static void pass_signals(struct run_context *r)
{
	struct signalfd_siginfo info;

	while (fd_read(r->signals, &info, sizeof(info)) == sizeof(info)) {
		int number = (int)info.ssi_signo;
		bool is_from_terminal = terminal_has_signaled_group(number, info.ssi_code);
		bool is_termination = child_signal_kind(number) == CHILD_SIGNAL_TERMINATION;
		bool is_first = r->end_signal == 0;

		if (is_termination)
			note_termination(r, number, is_from_terminal);
		if (r->supervisor == NULL)
			continue;
		if (!is_termination || r->run->lasting == NULL) {
			supervisor_signal(r->supervisor, number, is_from_terminal);
		} else if (is_first) {
			supervisor_note_signal(r->supervisor);
			expire_now(r);
		}
	}
}

/*
 * The supervisor sends SIGTERM at the deadline by itself. Tell the caller when that time has come.
 * Return the delay until the next call.
 */
static uint64_t report_deadline(struct run_context *r)
{
	uint64_t now_ms = clock_now_ms();

	if (r->supervisor == NULL || r->run->on_signal == NULL || r->has_reported_deadline)
		return UINT64_MAX;
	if (now_ms < r->deadline_ms)
		return r->deadline_ms - now_ms;
	r->has_reported_deadline = true;
	r->run->on_signal(r->run->arg, SIGTERM);
	return UINT64_MAX;
}

static void advance_input(struct run_context *r)
{
	input_relay_advance(r->run->input);
	if (r->run->input->write_fd < 0 && r->supervisor != NULL)
		supervisor_end_input(r->supervisor);
}

/*
 * Wait at most limit_ms for events, and handle them. Return whether the output was active: the
 * command has written something, or its earlier output was still waiting for a slow reader.
 */
static bool handle_events(struct run_context *r, uint64_t limit_ms)
{
	uint64_t due_ms = num_min(report_deadline(r), limit_ms); /* before on_wait starts work */
	uint64_t wait_ms = num_min(r->run->on_wait(r->run->arg), due_ms);
	/* Entries 1 and 2 are indexed by their stream. poll ignores a descriptor of -1. */
	struct pollfd fds[] = {
		{ .fd = r->signals, .events = POLLIN },
		output_relay_event(r->run->relay, STDOUT_FILENO),
		output_relay_event(r->run->relay, STDERR_FILENO),
		r->run->input == NULL ? (struct pollfd){ .fd = -1 }
				      : input_relay_event(r->run->input),
		{ .fd = r->run->event_fd == 0 ? -1 : r->run->event_fd, .events = POLLIN },
		{ .fd = r->supervisor == NULL ? -1 : supervisor_fd(r->supervisor),
		  .events = POLLIN },
		{ .fd = r->flush.fd, .events = POLLIN },
	};
	bool is_output_active = false;

	(void)poll(fds, ARRAY_COUNT(fds), (int)num_min(wait_ms, INT_MAX));
	for (int stream = STDOUT_FILENO; stream <= STDERR_FILENO; stream++) {
		bool has_written = (fds[stream].revents & POLLIN) != 0;
		bool awaits_reader = fds[stream].events == POLLOUT;

		if (has_written || awaits_reader)
			is_output_active = true;
		if (fds[stream].revents != 0)
			output_relay_advance(r->run->relay, stream);
	}
	if (fds[INPUT_EVENT].revents != 0)
		advance_input(r);
	if (fds[0].revents != 0)
		pass_signals(r);
	return is_output_active;
}

/*
 * Like handle_events, but terminate the command if it has reached its idle limit.
 *
 * Only the time for which this process has watched the pipes counts as idle, so the supervisor is
 * not told of the limit in advance. The wait is divided into slices, and a call never counts as
 * more than one. If it took longer, this process was stopped, as by Ctrl-Z, and probably the
 * command too.
 */
static void handle_events_until_idle(struct run_context *r, uint64_t limit_ms)
{
	const uint64_t slice_ms = num_min(r->idle_left_ms, r->run->idle_limit_ms / IDLE_SLICES + 1);
	const uint64_t began_ms = clock_now_ms();

	if (handle_events(r, num_min(limit_ms, slice_ms))) {
		r->idle_left_ms = r->run->idle_limit_ms;
		return;
	}
	r->idle_left_ms -= num_min(clock_now_ms() - began_ms, slice_ms);
	if (r->idle_left_ms > 0)
		return;
	r->deadline_ms = num_min(r->deadline_ms, clock_now_ms());
	expire_now(r);
}

static bool is_busy(struct run_context *r)
{
	const struct recorded_run *run = r->run;
	uint64_t now_ms = clock_now_ms();
	bool must_stop = r->end_signal != 0 || now_ms >= run->deadline_ms;

	if (must_stop)
		r->give_up_ms = num_min(r->give_up_ms, now_ms + run->grace_ms);
	return run->is_busy != NULL && run->is_busy(run->arg, must_stop) && now_ms < r->give_up_ms;
}

/* Return whether to wait for a slow reader. A signal or a timeout ends that wait. */
static bool may_await_reader(const struct run_context *r, enum recorded_end end)
{
	return end != RECORDED_TIMED_OUT && r->end_signal == 0;
}

/*
 * After the command's exit, forward its remaining output. First wait while the caller is busy, or
 * while background processes may still write, and then drain the pipes.
 */
static void finish_output(struct run_context *r, enum recorded_end end)
{
	uint64_t linger_until_ms = clock_now_ms() + CHILD_LINGER_MS;
	struct output_relay *relay = r->run->relay;

	child_pipes_end(&relay->pipes, CHILD_LINGER_MS);
	while (is_busy(r) ||
	       child_pipes_linger(&relay->pipes,
				  may_await_reader(r, end) || clock_now_ms() < linger_until_ms))
		handle_events(r, CHILD_LINGER_POLL_MS);
	/* on_wait may write the rest, which leaves no event to wait for. */
	while (!output_relay_drain(relay, may_await_reader(r, end)))
		handle_events(r, CHILD_LINGER_MS);
	pass_signals(r); /* a signal to the whole process group may have ended the last writer */
}

/*
 * Flush the file systems while handling events, and return whether the flush was confirmed. Give up
 * one grace period after the deadline or a termination signal.
 */
static bool await_flush(struct run_context *r)
{
	/*
	 * The grace period starts at the deadline, which is UINT64_MAX if there is none. If a slow
	 * reader has already used up that time, the grace period starts now.
	 */
	uint64_t grace_start_ms = num_max(r->run->deadline_ms, clock_now_ms());
	enum flush_state state;

	flush_start(&r->flush, &r->baseline, "--no-sync");
	while ((state = flush_check(&r->flush)) == FLUSH_RUNNING) {
		uint64_t now_ms = clock_now_ms(), left_ms = UINT64_MAX;

		if (r->end_signal != 0)
			grace_start_ms = num_min(grace_start_ms, now_ms);
		if (grace_start_ms != UINT64_MAX && now_ms >= grace_start_ms + r->run->grace_ms)
			break;
		if (grace_start_ms != UINT64_MAX)
			left_ms = grace_start_ms + r->run->grace_ms - now_ms;
		handle_events(r, num_min(left_ms, flush_due_ms(&r->flush)));
	}
	flush_release(&r->flush);
	return state == FLUSH_DONE;
}

/* --- The command. */

/* In the command's process, connect the standard streams, and export its process ID. */
static int before_exec(void *arg)
{
	struct run_context *r = arg;
	const struct recorded_run *run = r->run;

	for (int stream = STDOUT_FILENO; stream <= STDERR_FILENO; stream++)
		if (dup2(output_relay_child_fd(run->relay, stream), stream) < 0)
			return -errno;
	if (run->input != NULL && dup2(run->input->child_fd, STDIN_FILENO) < 0)
		return -errno;
	if (run->pid_variable == NULL)
		return 0;
	(void)snprintf(r->pid_variable, sizeof(r->pid_variable), "%s%d", run->pid_variable,
		       (int)getpid());
	return putenv(r->pid_variable) == 0 ? 0 : -errno;
}

static struct supervisor_config config_of(const struct recorded_run *run)
{
	struct supervisor_config config = { .leftovers = SUPERVISOR_LEAVE_AFTER_SUCCESS,
					    .scope = DESCENDANTS_UNSHELTERED,
					    .shelters = run->shelters,
					    .grace_ms = run->grace_ms,
					    .liveness_fd = run->liveness_fd };

	sigemptyset(&config.mask);
	return config;
}

/* The command inherits the default action for SIGPIPE; this process then ignores it. */
static int open_supervisor(struct supervisor **out, const struct supervisor_config *config,
			   struct err *err)
{
	int error;

	(void)sigaction(SIGPIPE, &(struct sigaction){ .sa_handler = SIG_DFL }, NULL);
	error = supervisor_open(out, config, err);
	(void)sigaction(SIGPIPE, &(struct sigaction){ .sa_handler = SIG_IGN }, NULL);
	return error;
}

int recorded_run_open_lasting(struct recorded_run *run, int kept_fd, struct err *err)
{
	struct supervisor_config config = config_of(run);

	config.is_lasting = true;
	config.kept_fd = kept_fd;
	return open_supervisor(&run->lasting, &config, err);
}

/* A control signal that has arrived while no command was running has no effect. */
static void discard_control_signals(void)
{
	sigset_t set;

	sigemptyset(&set);
	for (int number = 1; number < NSIG; number++)
		if (child_signal_kind(number) == CHILD_SIGNAL_CONTROL)
			sigaddset(&set, number);
	while (sigtimedwait(&set, NULL, &(struct timespec){}) > 0)
		continue;
}

/* Start the command under a supervisor, with its deadline. Return 0 or a negative errno. */
static int start(struct run_context *r, struct err *err)
{
	const struct recorded_run *run = r->run;
	const int outputs[] = { output_relay_child_fd(run->relay, STDOUT_FILENO),
				output_relay_child_fd(run->relay, STDERR_FILENO) };
	struct supervisor_config config = config_of(run);
	sigset_t signals = child_forwarded_signals();
	int error;

	discard_control_signals();
	r->signals = signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
	if (r->signals < 0)
		return err_set_errno(err, -errno);
	config.argv = run->argv;
	config.before_exec = before_exec;
	config.arg = r;
	if (run->input != NULL && run->input->write_fd >= 0)
		config.input_fd = run->input->write_fd;
	r->supervisor = run->lasting;
	error = run->lasting != NULL ? 0 : open_supervisor(&r->supervisor, &config, err);
	if (error < 0)
		return error;
	if (run->deadline_ms != UINT64_MAX)
		supervisor_extend(r->supervisor, run->deadline_ms,
				  run->deadline_ms + run->grace_ms);
	if (run->lasting != NULL)
		supervisor_run_next(r->supervisor, run->argv, run->variables, outputs);
	else
		supervisor_run(r->supervisor, run->variables);
	return 0;
}

/*
 * Decide how the command has ended. A signal at the deadline counts as the timeout, because an
 * enclosing supervisor with the same deadline sends one.
 */
static enum recorded_end end_of(const struct run_context *r, const struct supervisor_result *ended)
{
	bool was_told_to_stop = ended->end == SUPERVISOR_EXPIRED || r->end_signal != 0;
	/* The command was killed, or its exit status says that it does not know its own outcome. */
	bool has_unknown_outcome =
		ended->was_killed || ended->code == EXIT_UNKNOWN || ended->code == EXIT_LOST;
	/*
	 * Find the time to compare with the deadline. For a command that was killed or interrupted,
	 * or whose outcome is unknown, that is its exit, if it was observed. Otherwise it is now,
	 * which includes any wait for the processes that the command has left.
	 */
	bool ends_at_exit = ended->ended_ms != 0 && (has_unknown_outcome || r->end_signal != 0);
	uint64_t ended_ms = ends_at_exit ? ended->ended_ms : clock_now_ms();

	if (ended->had_survivors) /* processes that could not be killed may have done the work */
		return RECORDED_KILLED;
	if (was_told_to_stop && ended_ms >= r->deadline_ms)
		return RECORDED_TIMED_OUT;
	if (r->end_signal == SIGINT)
		return RECORDED_INTERRUPTED;
	if (!was_told_to_stop && ended->code == 128 + SIGINT) /* only the command got it */
		return RECORDED_INTERRUPTED;
	return was_told_to_stop || has_unknown_outcome ? RECORDED_KILLED : RECORDED_EXITED;
}

/*
 * Wait until the command and the processes that must not outlive it are gone, and fill in *out.
 * Return 0, or a negative errno if the command could not be started.
 */
static int await_command(struct run_context *r, struct recorded_result *out, struct err *err)
{
	struct supervisor_result ended;

	while (!supervisor_has_ended(r->supervisor, &ended)) {
		const char *names = supervisor_awaited_names(r->supervisor);

		/* Warn about leftover processes, except while the caller is still serving some. */
		if (names != NULL && !is_busy(r))
			log_warning_hint(LOG_TEXT("waiting for processes that the failed command "
						  "left running: %s",
						  names),
					 "start daemons with setsid; for a helper of git or ssh, "
					 "write: -- setsid -w COMMAND");
		if (r->idle_left_ms == 0) /* there is no idle limit, or it has been reached */
			handle_events(r, supervisor_left_ms(r->supervisor));
		else
			handle_events_until_idle(r, supervisor_left_ms(r->supervisor));
	}
	pass_signals(r); /* a signal to the whole process group may have ended the command */
	out->end = end_of(r, &ended);
	out->code = ended.code;
	/* A command that has received SIGINT decides by its status whether its caller stops. */
	if (out->end == RECORDED_INTERRUPTED && ended.has_answered_interrupt)
		cancel_mark_handled();
	/* Only the idle limit can make the deadline earlier than the configured one. */
	out->was_idle = out->end == RECORDED_TIMED_OUT && r->deadline_ms < r->run->deadline_ms;
	if (out->end == RECORDED_TIMED_OUT)
		out->code = EXIT_DEADLINE;
	else if (ended.had_survivors)
		out->code = EXIT_UNKNOWN; /* some processes could not be killed */
	else if (out->end != RECORDED_EXITED) /* never report success for an interrupted command */
		out->code = child_cut_short_code(ended.code,
						 r->end_signal != 0 ? r->end_signal : SIGTERM);
	if (r->run->lasting == NULL)
		supervisor_free(r->supervisor);
	r->supervisor = NULL;
	return ended.end == SUPERVISOR_NOT_RUN ? child_explain(r->run->argv[0], ended.error, err)
					       : 0;
}

int recorded_run(const struct recorded_run *run, struct recorded_result *out, struct err *err)
{
	struct run_context r = { .run = run,
				 .flush = { .fd = -1 },
				 .deadline_ms = run->deadline_ms,
				 .idle_left_ms = run->idle_limit_ms,
				 .give_up_ms = UINT64_MAX };
	int error;

	if (!run->skips_flush)
		flush_prepare(&r.baseline);
	error = start(&r, err);
	*out = (struct recorded_result){ .code = 0 };
	if (error == 0)
		error = await_command(&r, out, err);
	if (error == 0)
		finish_output(&r, out->end);
	if (error == 0 && out->end == RECORDED_EXITED && !run->skips_flush && !await_flush(&r)) {
		log_error("the command exited with status %u, but its files have not been flushed",
			  out->code);
		/* Report an unknown outcome, because a failure would let the work be repeated. */
		*out = (struct recorded_result){ .end = RECORDED_KILLED, .code = EXIT_UNKNOWN };
	}
	out->end_signal = r.end_signal;
	flush_baseline_release(&r.baseline);
	fd_release(r.signals);
	return error;
}
