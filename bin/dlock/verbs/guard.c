/*
 * Implements `dlock guard`, which runs a command at a protected resource unless the caller's
 * fencing token is older than one that has already been used there.
 *
 * The command does not inherit the lock on the token file: it could close the descriptor, or pass
 * it on to a daemon. The processes of a supervisor hold the lock instead. If this process is
 * killed, they terminate the command and its descendants, and only then release the lock.
 */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <sys/signalfd.h>

#include "base/array.h"
#include "base/err.h"
#include "base/num.h"
#include "os/cancel.h"
#include "os/fd.h"
#include "os/log.h"
#include "os/terminal.h"
#include "process/child_run.h"
#include "process/shell.h"
#include "process/supervisor/supervisor.h"
#include "bin/dlock/fencing/guard_file.h"
#include "bin/dlock/verbs/common.h"

#include "base/banned.h"

enum {
	GRACE_MS = 3000 /* from SIGTERM to SIGKILL, if this process is killed */
};

static const struct opt options[] = { { .name = NULL } };

/*
 * Block the signals to forward, and store the previous mask in *mask. Return a signalfd for those
 * signals, or a negative errno.
 */
static int catch_signals(sigset_t *mask)
{
	sigset_t caught = child_forwarded_signals(), blocked = caught;
	int fd;

	sigaddset(&blocked, SIGPIPE); /* the supervisor may exit just before a message to it */
	(void)sigprocmask(SIG_BLOCK, &blocked, mask); /* cannot fail with a valid set */
	fd = signalfd(-1, &caught, SFD_CLOEXEC | SFD_NONBLOCK);
	return fd < 0 ? -errno : fd;
}

static void forward_signals(struct supervisor *supervisor, int signal_fd)
{
	struct signalfd_siginfo info;

	while (fd_read(signal_fd, &info, sizeof(info)) == sizeof(info)) {
		int number = (int)info.ssi_signo;

		cancel_note(number);
		supervisor_signal(supervisor, number,
				  terminal_has_signaled_group(number, info.ssi_code));
	}
}

/* Wait until the command and its background processes have exited. path is for messages. */
static void follow_command(struct supervisor *supervisor, int signal_fd, const char *path,
			   struct supervisor_result *result)
{
	while (!supervisor_has_ended(supervisor, result)) {
		struct pollfd fds[] = { { .fd = signal_fd, .events = POLLIN },
					{ .fd = supervisor_fd(supervisor), .events = POLLIN } };
		/* The names of background processes that outlive the command come only once. */
		const char *names = supervisor_awaited_names(supervisor);
		uint64_t left_ms = supervisor_left_ms(supervisor);

		if (names != NULL)
			log_warning_hint(
				LOG_TEXT("%s: waiting for processes that the command left running: "
					 "%s",
					 path, names),
				"if a process is meant to stay, start it with setsid");
		(void)poll(fds, ARRAY_COUNT(fds), (int)num_min(left_ms, INT32_MAX));
		forward_signals(supervisor, signal_fd);
	}
	/* A signal to the whole process group can end the command before it is noticed here. */
	forward_signals(supervisor, signal_fd);
	if (result->end == SUPERVISOR_DONE && result->has_answered_interrupt)
		cancel_mark_handled();
}

static enum exit_code report_end(const char *path, const char *program,
				 const struct supervisor_result *result)
{
	struct err err;

	switch (result->end) {
	case SUPERVISOR_DONE:
		if (result->left > 0)
			log_warning("%s: the command left running: %s", path, result->names);
		return exit_as_command((enum exit_code)result->code);
	case SUPERVISOR_EXPIRED: /* there is no deadline, so a helper has died */
		log_error("%s: the command was terminated, because its supervisor was killed",
			  path);
		return (enum exit_code)result->code;
	case SUPERVISOR_NOT_RUN:
		(void)child_explain(program, result->error, &err);
		log_error_cause(&err, "%s", shell_redact_program(program).text);
		return exit_not_run(result->error);
	}
	return EXIT_INTERNAL;
}

/*
 * Run the command under a supervisor, whose processes keep lock_fd open until the command has
 * ended. Return the exit status. path is for messages.
 */
static enum exit_code run_command(const char *path, int lock_fd, char *const *argv)
{
	static const char *const no_variables[] = { NULL };
	struct supervisor_config config = { .argv = argv,
					    .leftovers = SUPERVISOR_LEAVE_DAEMONS,
					    .grace_ms = GRACE_MS,
					    .liveness_fd = lock_fd,
					    .keeps_lock = true };
	struct supervisor *supervisor = NULL;
	struct supervisor_result result;
	struct err err;
	int signal_fd = catch_signals(&config.mask);
	int r = signal_fd < 0 ? err_set_errno(&err, signal_fd)
			      : supervisor_open(&supervisor, &config, &err);

	if (r < 0) {
		fd_release(signal_fd);
		log_error_cause(&err, "%s: the command was not run", path);
		return EXIT_UNAVAILABLE;
	}
	if (cancel_signal() != 0) {
		result = (struct supervisor_result){ .end = SUPERVISOR_DONE,
						     .code = 128U + (unsigned)cancel_signal() };
	} else {
		supervisor_run(supervisor, no_variables);
		supervisor_drop_streams();
		follow_command(supervisor, signal_fd, path, &result);
	}
	supervisor_free(supervisor);
	fd_release(signal_fd);
	return report_end(path, argv[0], &result);
}

static enum exit_code run(const void *config, struct opt_operands operands, struct out *out)
{
	const char *path = operands.items[0];
	uint64_t token;
	enum exit_code code;
	int lock_fd;

	(void)config, (void)out; /* no options; the command owns the output */
	if (!common_parse_token(operands.items[1], &token))
		return EXIT_USAGE;
	code = guard_file_admit(path, token, &lock_fd);
	return code == EXIT_YES ? run_command(path, lock_fd, operands.items + 2) : code;
}

const struct opt_verb guard_verb = {
	.name = "guard",
	.summary = "Run a command unless its fencing token is stale.",
	.operands = "FILE TOKEN -- COMMAND [ARG...]",
	.hint = OPT_HINT_FILE,
	.operands_min = 3,
	.operands_max = SIZE_MAX,
	.command_at = 3,
	.needs_dashes = true,
	.options = options,
	.run = run,
	.example = "dlock data -c 'dlock guard data.fence \"$DLOCK_TOKEN\" -- touch data'\n",
};
