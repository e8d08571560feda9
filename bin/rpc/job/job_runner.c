/*
 * Starts and implements the runner, the process that runs one job's command and stores its output
 * and result.
 *
 * The server and the runner communicate through two FIFOs, one for requests to the runner and one
 * for its events. The server opens these FIFOs and all other files before it starts the runner,
 * which inherits them. A job thus has a live runner exactly while its events FIFO has a writer, and
 * a restarted server need not trust a process ID.
 *
 * If the runner is killed, a watchdog process terminates the command. The watchdog also holds the
 * events FIFO open, so the job counts as running until the command is gone.
 */
#include "bin/rpc/job/job_runner.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/array.h"
#include "base/assert.h"
#include "base/exit.h"
#include "base/mem.h"
#include "base/num.h"
#include "base/printable.h"
#include "codec/crc/crc.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "process/flush/flush.h"
#include "process/watchdog.h"
#include "bin/rpc/exec/key_keeper.h"
#include "bin/rpc/job/job_spool.h"

#include "base/banned.h"

/* The numbers on the command line. The first FD_COUNT are descriptors. */
enum {
	SPOOL_FD,
	OUTPUT_FD,
	EVENTS_FD,
	CONTROL_FD,
	FD_COUNT,
	TIMEOUT_MS = FD_COUNT,
	OUTPUT_MAX,
	FORWARDS_OUTPUT,
	SKIPS_SYNC,
	NUMBER_COUNT
};

/* --- The server's side. */

static_assert((int)FD_COUNT == (int)JOB_RUNNER_FDS, "the runner inherits every descriptor");

/*
 * Build `rpc --run-job ID NUMBER... COMMAND [ARG...]`. The numbers are the inherited descriptors,
 * followed by the settings.
 */
static char **runner_argv(const struct job_runner_config *config, const int *fds, struct arena *a)
{
	uint64_t numbers[NUMBER_COUNT] = { [TIMEOUT_MS] = config->timeout_ms,
					   [OUTPUT_MAX] = config->output_max,
					   [FORWARDS_OUTPUT] = config->forwards_output,
					   [SKIPS_SYNC] = config->skips_sync };
	const char *const head[] = { config->rpc, JOB_RUNNER_OPTION, config->id };
	size_t count = 0, used = ARRAY_COUNT(head);
	char **argv;

	while (config->argv[count] != NULL)
		count++;
	argv = arena_zalloc(a, used + NUMBER_COUNT + count + 1, sizeof(argv[0]));
	memcpy(argv, head, sizeof(head));
	for (int i = 0; i < NUMBER_COUNT; i++) {
		argv[used] = arena_zalloc(a, NUM_TEXT_BYTES, 1);
		(void)num_put(i < FD_COUNT ? (uint64_t)fds[i] : numbers[i], argv[used]);
		used++;
	}
	memcpy(argv + used, config->argv, count * sizeof(argv[0]));
	return argv;
}

int job_runner_prepare(const struct job_runner_config *config, struct job_runner_files *out,
		       struct arena *a)
{
	static const enum job_file files[FD_COUNT] = { [OUTPUT_FD] = JOB_FILE_OUTPUT,
						       [EVENTS_FD] = JOB_FILE_EVENTS,
						       [CONTROL_FD] = JOB_FILE_CONTROL };
	int r = fd_open_at(config->spool_fd, ".", O_RDONLY | O_DIRECTORY, 0);
	int *fds = out->inherited;

	*out = (struct job_runner_files){ .inherited = { r, -1, -1, -1 }, .events_fd = -1 };
	/* The first descriptor is the spool directory, and the others are the job's files. */
	for (int i = OUTPUT_FD; r >= 0 && i < FD_COUNT; i++) {
		r = job_spool_open(config->spool_fd, config->id, files[i], O_RDWR | O_CREAT);
		fds[i] = r;
	}
	if (r >= 0) { /* the server's own end of the events FIFO */
		r = job_spool_open(config->spool_fd, config->id, JOB_FILE_EVENTS, O_RDONLY);
		out->events_fd = r;
	}
	if (r >= 0) /* reserve the space for the result, so that a full disk is noticed here */
		r = -posix_fallocate(fds[OUTPUT_FD], 0, JOB_OUTPUT_HEAD_BYTES);
	/* Clear close-on-exec, so that the runner inherits the descriptors. */
	for (int i = 0; r == 0 && i < FD_COUNT; i++)
		r = fcntl(fds[i], F_SETFD, 0) < 0 ? -errno : 0;
	if (r == 0)
		out->argv = runner_argv(config, fds, a);
	return r;
}

int job_runner_close_files(const struct job_runner_files *files, int error)
{
	for (int i = 0; i < FD_COUNT; i++)
		fd_release(files->inherited[i]);
	if (error >= 0)
		return files->events_fd;
	fd_release(files->events_fd);
	return error;
}

int job_runner_start(const struct job_runner_config *config, pid_t *pid_out)
{
	struct arena a = ARENA_INIT;
	struct job_runner_files files;
	struct child child; /* holds no resources, because it has no pipes */
	int input_fd = CHILD_DEV_NULL, r = job_runner_prepare(config, &files, &a);

	if (r == 0 && config->has_input) {
		input_fd = job_spool_open(config->spool_fd, config->id, JOB_FILE_INPUT, O_RDONLY);
		r = input_fd;
	}
	if (r >= 0)
		r = child_start(&child,
				&(struct child_config){
					.argv = files.argv,
					.is_own_program = true,
					.variables = config->variables,
					.streams = { input_fd, CHILD_DEV_NULL, CHILD_DEV_NULL },
					.has_session = true,
					.pid_out = pid_out });
	fd_release(input_fd);
	arena_release(&a);
	return job_runner_close_files(&files, r);
}

bool job_runner_has_exited(int events_fd)
{
	char bytes[4096];
	int64_t n;

	do {
		n = fd_read(events_fd, bytes, sizeof(bytes));
	} while (n == sizeof(bytes));
	return n == 0;
}

int job_runner_adopt(int spool_fd, const char *id)
{
	int fd = job_spool_open(spool_fd, id, JOB_FILE_EVENTS, O_RDONLY);

	if (fd < 0)
		return fd == -ENOENT ? -ESRCH : fd;
	/* The first call may find stale events, and poll(2) ignores a writer that had left. */
	for (int i = 0; i < 2; i++) {
		if (job_runner_has_exited(fd)) {
			fd_release(fd);
			return -ESRCH;
		}
	}
	return fd;
}

int job_runner_ask(int spool_fd, const char *id, enum job_runner_request request)
{
	const char byte = (char)request;
	int fd = job_spool_open(spool_fd, id, JOB_FILE_CONTROL, O_RDWR);
	int64_t n = fd < 0 ? fd : fd_write_some(fd, span_of(&byte, 1));

	fd_release(fd); /* the byte stays in the FIFO while the runner has it open */
	return n < 0 ? (int)n : 0;
}

void job_info_set_refusal(struct job_info *info, enum call_refusal why, const char *text)
{
	struct err explanation;

	info->state = CALL_JOB_REFUSED;
	info->refusal = why;
	if (why == CALL_KEY_CRASHED) {
		info->state = CALL_JOB_UNKNOWN;
		call_explain_refusal(&(struct call_refused){ .why = why }, &explanation);
		text = explanation.text;
	} else {
		info->started_ms = 0;
	}
	(void)snprintf(info->reason, sizeof(info->reason), "%.*s", JOB_REASON_BYTES - 1, text);
}

/* --- The runner's side. */

enum {
	TAIL_BYTES_MAX = 64 << 10
};

/* A ring with the latest output that was not spooled. It is spooled when the command has ended. */
struct output_tail {
	uint64_t count; /* of all bytes that were added */
	size_t cap;
	char bytes[TAIL_BYTES_MAX];
	uint8_t streams[TAIL_BYTES_MAX]; /* of each byte */
};

struct runner {
	int fds[FD_COUNT];
	int signal_fd;
	uint64_t timeout_ms, output_max;
	uint64_t deadline_ms; /* of the command, or UINT64_MAX */
	struct job_info info;
	struct job_cursor spool_end;
	struct output_tail tail;
	struct child child;
	pid_t pid;
	bool is_canceled, is_withdrawn, forwards_output, skips_sync;
	struct flush_baseline baseline;
	bool is_input_complete; /* the server has confirmed the end of the input pipe */
	bool is_signaled; /* by another process than the server */
	struct buf unsent[3]; /* by stream: output that the server has not taken yet */
	char piece[JOB_OUTPUT_PIECE_BYTES];
};

static int store_result(const struct runner *r)
{
	char bytes[JOB_RESULT_BYTES];
	int error;

	job_result_encode(&r->info, bytes);
	error = fd_write_at(r->fds[OUTPUT_FD], span_of(bytes, sizeof(bytes)), 0);
	return error < 0 ? error : fd_sync_data(r->fds[OUTPUT_FD]);
}

static void add_to_tail(struct output_tail *tail, int stream, struct span rest)
{
	while (rest.len > 0 && tail->cap > 0) {
		size_t at = (size_t)(tail->count % tail->cap);
		size_t size = rest.len < tail->cap - at ? rest.len : tail->cap - at;

		memcpy(tail->bytes + at, rest.data, size);
		memset(tail->streams + at, stream, size);
		tail->count += size;
		rest = span_from(rest, size);
	}
}

/*
 * Append to the output file the last bytes of the output that did not fit, which were kept in the
 * ring buffer runner->tail. This may use the reserve of the file system.
 */
static void spool_tail(struct runner *runner)
{
	const struct output_tail *tail = &runner->tail;
	/* count includes the bytes that were overwritten, so start at the oldest that remains. */
	uint64_t next = tail->count > tail->cap ? tail->count - tail->cap : 0;
	uint64_t old_size = runner->spool_end.bytes;
	int fd = runner->fds[OUTPUT_FD];

	/* First cut off any partial piece that a failed write has left in the file. */
	if (tail->count == 0 || ftruncate(fd, (off_t)job_cursor_offset(&runner->spool_end)) < 0)
		return;
	while (next < tail->count) {
		size_t at = (size_t)(next % tail->cap), size = 1;

		/* A piece has the bytes of one stream, and ends where the ring wraps around. */
		while (next + size < tail->count && at + size < tail->cap &&
		       tail->streams[at + size] == tail->streams[at])
			size++;
		if (job_spool_write_piece(fd, &runner->spool_end, tail->streams[at],
					  span_of(tail->bytes + at, size)) < 0)
			break;
		next += size;
	}
	/* The appended bytes are no longer missing. */
	runner->info.dropped_bytes -= runner->spool_end.bytes - old_size;
}

static bool has_space(const struct runner *r, size_t size)
{
	struct job_space space = job_spool_space(r->fds[SPOOL_FD]);

	return space.available >= space.reserve + size;
}

/* Pass output to the server without blocking. If the server has gone, discard it. */
static void forward(struct runner *r, int stream)
{
	struct buf *unsent = &r->unsent[stream];
	int64_t n = unsent->size == 0 ? 0 : fd_write_some(stream, buf_span(unsent));

	if (n < 0) {
		buf_reset(unsent);
	} else if (n > 0) {
		unsent->size -= (size_t)n;
		memmove(unsent->data, unsent->data + n, unsent->size);
	}
}

/* A stream is not read while it has unsent output, so a slow client pauses the command. */
static struct pollfd stream_event(const struct runner *r, int stream, int source_fd)
{
	if (r->unsent[stream].size > 0)
		return (struct pollfd){ .fd = stream, .events = POLLOUT };
	return (struct pollfd){ .fd = source_fd, .events = POLLIN };
}

static void forward_rest(struct runner *r)
{
	while (r->unsent[STDOUT_FILENO].size + r->unsent[STDERR_FILENO].size > 0) {
		struct pollfd fds[] = { stream_event(r, STDOUT_FILENO, -1),
					stream_event(r, STDERR_FILENO, -1) };

		(void)poll(fds, 2, -1); /* the writes report any error */
		forward(r, STDOUT_FILENO);
		forward(r, STDERR_FILENO);
	}
	buf_release(&r->unsent[STDOUT_FILENO]);
	buf_release(&r->unsent[STDERR_FILENO]);
}

/*
 * Append output to the job's output file, within its limit and the free space. Count the rest as
 * dropped, and keep its end for spool_tail. Return false if the server cannot be notified.
 */
static bool spool_output(struct runner *runner, int stream, struct span output)
{
	uint64_t old_size = runner->spool_end.bytes;
	uint64_t room = old_size < runner->output_max ? runner->output_max - old_size : 0;
	struct span piece = span_of(output.data, output.len < room ? output.len : (size_t)room);
	struct span dropped;

	if (runner->forwards_output) { /* a connected client gets all of the output */
		buf_add(&runner->unsent[stream], output);
		forward(runner, stream);
	}
	if (piece.len > 0 &&
	    (!has_space(runner, piece.len) ||
	     job_spool_write_piece(runner->fds[OUTPUT_FD], &runner->spool_end, stream, piece) < 0))
		runner->output_max = 0; /* save no more output, but let the command continue */
	/* Whatever has not been appended to the file counts as dropped. */
	dropped = span_from(output, (size_t)(runner->spool_end.bytes - old_size));
	add_to_tail(&runner->tail, stream, dropped);
	runner->info.dropped_bytes += dropped.len;
	if (dropped.len > 0 &&
	    job_spool_write_dropped(runner->fds[OUTPUT_FD], runner->info.dropped_bytes) < 0)
		runner->output_max = 0;
	if (runner->spool_end.bytes == old_size)
		return true; /* the file has no new output */
	return fd_write_some(runner->fds[EVENTS_FD], SPAN_LITERAL("\n")) >= 0;
}

/* Spool one piece of a stream. Return false if none is available. */
static bool spool_piece(struct runner *r, int stream)
{
	int64_t n = child_pipes_read(&r->child.pipes, stream, r->piece, sizeof(r->piece));

	if (n == 0)
		child_pipes_close(&r->child.pipes, stream);
	return n > 0 && spool_output(r, stream, span_of(r->piece, (size_t)n));
}

/* Note the server's requests, and the signals that have arrived. */
static void read_requests(struct runner *r)
{
	struct signalfd_siginfo info;
	char byte;

	while (fd_read(r->fds[CONTROL_FD], &byte, 1) > 0) {
		r->is_canceled |= byte == JOB_RUNNER_CANCEL;
		r->is_input_complete |= byte == JOB_RUNNER_INPUT_COMPLETE;
		r->is_withdrawn |= byte == JOB_RUNNER_WITHDRAW;
	}
	while (fd_read(r->signal_fd, &info, sizeof(info)) > 0) {
		r->is_signaled |=
			child_signal_kind((int)info.ssi_signo) == CHILD_SIGNAL_TERMINATION;
		/* The server stops the runner of a connected call with this signal. */
		if (info.ssi_signo != KEY_KEEPER_STOP_SIGNAL || r->is_canceled)
			continue;
		r->is_canceled = true;
		(void)snprintf(r->info.reason, sizeof(r->info.reason), "its call was interrupted");
	}
}

/* Reap the orphans of the command, which this process inherits as a subreaper. */
static void reap_orphans(const struct runner *r)
{
	siginfo_t info = { .si_pid = 0 };

	while (waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == 0 && info.si_pid != 0 &&
	       info.si_pid != r->pid) {
		(void)waitpid(info.si_pid, NULL, WNOHANG); /* the status is not needed */
		info.si_pid = 0;
	}
}

/* Spool the command's output until the command has ended, and terminate it on request. */
static void await_command(struct runner *runner)
{
	for (uint64_t due_ms = child_poll(&runner->child); !runner->child.is_over;
	     due_ms = child_poll(&runner->child)) {
		/* The two output streams are at the indexes of their descriptors, 1 and 2. */
		struct pollfd fds[] = {
			{ .fd = runner->signal_fd, .events = POLLIN },
			stream_event(runner, STDOUT_FILENO, runner->child.pipes.fds[STDOUT_FILENO]),
			stream_event(runner, STDERR_FILENO, runner->child.pipes.fds[STDERR_FILENO]),
			{ .fd = runner->fds[CONTROL_FD], .events = POLLIN }
		};
		uint64_t now_ms = clock_now_ms(), left_ms = due_ms > now_ms ? due_ms - now_ms : 0;

		/* A failure sets no events, and the loop then polls again. */
		(void)poll(fds, ARRAY_COUNT(fds), (int)num_min(left_ms, INT_MAX));
		for (int i = STDOUT_FILENO; i <= STDERR_FILENO; i++)
			if (fds[i].events == POLLOUT) /* earlier output must be forwarded first */
				forward(runner, i);
			else if (fds[i].revents != 0)
				(void)spool_piece(runner, i);
		if (fds[0].revents != 0 || fds[3].revents != 0) { /* a signal or a request */
			read_requests(runner);
			reap_orphans(runner);
		}
		if (runner->is_canceled || runner->is_signaled)
			child_stop(&runner->child);
	}
	/*
	 * is_late is set whenever the command was terminated. Then kill its orphans too, which had
	 * left its session.
	 */
	if (runner->child.result.is_late)
		descendants_kill_all(DESCENDANTS_ALL);
	/* Spool what remains in the pipes. */
	for (int i = STDOUT_FILENO; i <= STDERR_FILENO; i++)
		while (spool_piece(runner, i))
			continue;
	/*
	 * Warn if a descendant has kept a pipe open. The server reads the warning with the result,
	 * even if it cannot be notified now.
	 */
	if (runner->child.result.is_output_held)
		(void)spool_output(runner, STDERR_FILENO,
				   SPAN_LITERAL("rpc: warning: " CHILD_HELD_WARNING
						"\nhint: " CHILD_HELD_HINT "\n"));
}

static void record_exit(struct runner *r)
{
	const struct child_result *result = &r->child.result;
	bool is_canceled = r->is_canceled && result->is_late;

	r->info.state = is_canceled ? CALL_JOB_CANCELED : CALL_JOB_EXITED;
	r->info.end.code = (uint8_t)result->code;
	r->info.end.is_cut = r->info.end.is_cut || result->is_output_cut;
	r->info.end.is_late = result->is_late && !is_canceled;
	if (!is_canceled)
		r->info.reason[0] = '\0';
}

/*
 * Run the command, and set the job's outcome in runner->info. The command is not started if a
 * cancellation, a withdrawal or a termination signal has already arrived.
 */
static void run_command(struct runner *runner, char **argv, struct watchdog_entry *watched)
{
	struct err err;
	int error;

	if (!runner->skips_sync)
		flush_prepare(&runner->baseline);
	read_requests(runner);
	if (runner->is_canceled) {
		runner->info.state = CALL_JOB_CANCELED;
		runner->info.started_ms = 0;
		return;
	}
	if (runner->is_withdrawn) { /* the caller's credential has been revoked */
		job_info_set_refusal(&runner->info, CALL_DENIED, CALLER_WITHDRAWN);
		return;
	}
	if (runner->is_signaled)
		return; /* as at a shutdown; no result will be stored */
	error = child_start(
		&runner->child,
		&(struct child_config){ .argv = argv,
					.is_own_program = true,
					.streams = { CHILD_INHERIT, CHILD_PIPE, CHILD_PIPE },
					.has_session = true,
					.awaits_output = true,
					.awaits_survivors = true,
					.ends_leftovers = true,
					.parent_death_signal = SIGTERM,
					.pid_out = &watched->pid,
					.timeout_ms = runner->timeout_ms,
					.grace_ms = EXECUTOR_GRACE_MS });
	if (error < 0) {
		(void)err_set_errno(&err, error);
		job_info_set_refusal(&runner->info, CALL_NOT_RUNNABLE, PRINTABLE_ERR(&err));
		return;
	}
	runner->pid = watched->pid;
	runner->deadline_ms =
		runner->timeout_ms == 0 ? UINT64_MAX : clock_now_ms() + runner->timeout_ms;
	await_command(runner);
	record_exit(runner);
	child_release(&runner->child);
}

/* Prepare everything that can fail, and then record that the command may be running. */
static int prepare(struct runner *runner)
{
	static const int caught[] = { SIGCHLD, SIGXFSZ, SIGPIPE, KEY_KEEPER_STOP_SIGNAL };
	sigset_t signals;
	int error;

	for (int i = 0; i < FD_COUNT; i++)
		if (fcntl(runner->fds[i], F_SETFD, FD_CLOEXEC) < 0)
			return -errno;
	for (int i = STDOUT_FILENO; runner->forwards_output && i <= STDERR_FILENO; i++) {
		buf_init(&runner->unsent[i], INT_MAX); /* it holds at most the contents of a pipe */
		if (fcntl(i, F_SETFL, O_NONBLOCK) < 0)
			return -errno;
	}
	/* Receive the termination signals and those in `caught` through a descriptor. */
	sigemptyset(&signals);
	for (int number = 1; number < NSIG; number++) /* even if the server ignores it */
		if (child_signal_kind(number) == CHILD_SIGNAL_TERMINATION)
			sigaddset(&signals, number);
	for (size_t i = 0; i < ARRAY_COUNT(caught); i++)
		sigaddset(&signals, caught[i]);
	(void)sigprocmask(SIG_BLOCK, &signals, NULL); /* cannot fail */
	runner->signal_fd = signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
	if (runner->signal_fd < 0 || prctl(PR_SET_CHILD_SUBREAPER, 1UL) < 0)
		return -errno;
	/* Discard the output of any earlier run. */
	if (ftruncate(runner->fds[OUTPUT_FD], JOB_OUTPUT_HEAD_BYTES) < 0)
		return -errno;
	error = fd_sync(runner->fds[SPOOL_FD]); /* makes the name of the output file durable */
	runner->info.state = CALL_JOB_RUNNING;
	runner->info.started_ms = clock_wall_ms();
	return error < 0 ? error : store_result(runner);
}

/* Add a warning to the job's standard error. arg points to a pointer to the runner. */
static void spool_warning(const void *arg, const struct log_message *message)
{
	struct runner *const *r = arg;

	(void)spool_output(*r, STDERR_FILENO,
			   span_str(LOG_TEXT("rpc: warning: %s\n", message->text)));
	if (message->hint != NULL)
		(void)spool_output(*r, STDERR_FILENO,
				   span_str(LOG_TEXT("hint: %s\n", message->hint)));
}

/*
 * Flush the file systems, so that the command's work is durable, and return whether that was
 * confirmed. Give up on a termination signal, or one grace period after a cancellation or the
 * deadline.
 */
static bool flush_work(struct runner *runner)
{
	enum flush_state state;
	struct flush f;

	if (!runner->forwards_output) /* the runner's own standard error is /dev/null */
		log_redirect(spool_warning, &runner);
	flush_start(&f, &runner->baseline, JOB_SYNC_OPT_OUT);
	for (;;) {
		struct pollfd fds[] = { { .fd = f.fd, .events = POLLIN },
					{ .fd = runner->signal_fd, .events = POLLIN },
					{ .fd = runner->fds[CONTROL_FD], .events = POLLIN } };
		uint64_t now_ms = clock_now_ms(), give_up_ms, wait_ms;

		read_requests(runner);
		if (runner->is_canceled) /* the grace period begins now */
			runner->deadline_ms = num_min(runner->deadline_ms, now_ms);
		/* The minimum prevents an overflow if there is no deadline. */
		give_up_ms = num_min(runner->deadline_ms, UINT64_MAX - EXECUTOR_GRACE_MS) +
			     EXECUTOR_GRACE_MS;
		state = flush_check(&f);
		if (state != FLUSH_RUNNING || runner->is_signaled || now_ms >= give_up_ms)
			break;
		wait_ms = num_min(flush_due_ms(&f), give_up_ms - now_ms);
		(void)poll(fds, ARRAY_COUNT(fds), (int)num_min(wait_ms, INT_MAX));
	}
	flush_release(&f);
	log_redirect(NULL, NULL);
	return state == FLUSH_DONE;
}

/*
 * Return whether the input pipe was closed before the input was complete, which happens if the
 * server and its watchdog die together. The command may then have acted on a part of its input.
 */
static bool is_input_cut(struct runner *r)
{
	struct pollfd input = { .fd = STDIN_FILENO };
	bool is_closed = poll(&input, 1, 0) > 0 && (input.revents & POLLHUP) != 0;

	read_requests(r); /* the server confirms the end before it closes the pipe */
	return is_closed && !r->is_input_complete;
}

/*
 * Return whether the result may be stored. A shutdown signals the runner and the command together,
 * and the command may then exit with any status, even 0, halfway through its work.
 */
static bool may_store_result(struct runner *r)
{
	if (r->info.state == CALL_JOB_EXITED && is_input_cut(r))
		return false;
	if (r->info.state == CALL_JOB_EXITED && !r->child.result.is_late && !r->skips_sync &&
	    !flush_work(r))
		return false;
	read_requests(r);
	return !r->is_signaled || r->info.state == CALL_JOB_CANCELED ||
	       r->info.state == CALL_JOB_REFUSED;
}

/*
 * Store the result of the command. If that fails, add a warning to the output and try once more.
 * The warning is needed even if the retry succeeds, because a failed sync may have dropped data
 * that a later sync does not write.
 */
static int store_final_result(struct runner *r)
{
	const uint64_t dropped_bytes = r->info.dropped_bytes;
	int error = store_result(r);
	struct err err;

	if (error == 0)
		return 0;
	(void)err_set_errno(&err, error);
	log_redirect(spool_warning, &r);
	log_warning("the stored output may not survive a power failure: %s", err.text);
	log_redirect(NULL, NULL);
	r->info.output_bytes = r->spool_end.bytes;
	r->info.dropped_bytes = dropped_bytes; /* the warning is not the command's output */
	return store_result(r);
}

/*
 * Run the command under a watchdog, and store its result. Return 0 or a negative errno, which is
 * -EINTR if a signal, cut input or an unconfirmed flush forbids storing the result.
 */
static int run(struct runner *runner, char **argv)
{
	struct watchdog *watchdog;
	struct watchdog_entry *watched;
	int error = watchdog_open(&watchdog, 1, EXECUTOR_GRACE_MS); /* for one command */

	if (error < 0)
		return error;
	watched = watchdog_add(watchdog, 0); /* the command must not outlive the runner */
	/* The watchdog keeps the events FIFO open, even if this process is killed. */
	watchdog_hold_input(watched, runner->fds[EVENTS_FD]);
	error = prepare(runner);
	if (error == 0)
		run_command(runner, argv, watched);
	watchdog_remove(watched);
	watchdog_free(watchdog);
	if (error < 0)
		return error;
	if (!may_store_result(runner))
		return -EINTR;
	spool_tail(runner);
	runner->info.ended_ms = clock_wall_ms();
	runner->info.output_bytes = runner->spool_end.bytes;
	runner->info.end.is_cut = runner->info.end.is_cut || runner->info.dropped_bytes > 0;
	return store_final_result(runner);
}

int job_runner_main(int count, char **args)
{
	uint64_t numbers[NUMBER_COUNT];
	bool is_valid = count > 1 + NUMBER_COUNT;
	struct runner *runner;
	int error, status;

	/* The numbers after the ID are the inherited descriptors, followed by the settings. */
	for (int i = 0; is_valid && i < NUMBER_COUNT; i++)
		is_valid = num_parse(span_str(args[1 + i]), 0, i < FD_COUNT ? INT_MAX : UINT64_MAX,
				     &numbers[i]) == 0;
	log_open("rpc");
	if (!is_valid) {
		log_error("%s is for internal use by rpc serve", JOB_RUNNER_OPTION);
		return EXIT_USAGE;
	}
	crc_load(); /* for the job store, before the command starts */
	(void)prctl(PR_SET_NAME, "holdfast-job"); /* `killall rpc` is meant for the server */
	runner = mem_zalloc(1, sizeof(*runner));
	for (int i = 0; i < FD_COUNT; i++)
		runner->fds[i] = (int)numbers[i];
	runner->timeout_ms = numbers[TIMEOUT_MS];
	runner->output_max = numbers[OUTPUT_MAX];
	runner->forwards_output = numbers[FORWARDS_OUTPUT] != 0;
	runner->skips_sync = numbers[SKIPS_SYNC] != 0;
	runner->tail.cap =
		runner->output_max < TAIL_BYTES_MAX ? (size_t)runner->output_max : TAIL_BYTES_MAX;
	(void)snprintf(runner->info.id, sizeof(runner->info.id), "%s", args[0]);
	error = run(runner, args + 1 + NUMBER_COUNT);
	fd_release(runner->fds[EVENTS_FD]); /* the job has ended, however slow its client is */
	forward_rest(runner); /* the output that the client has not taken yet */
	/* The status tells the executor whether the output that was forwarded is incomplete. */
	status = runner->forwards_output && runner->child.result.is_output_cut ? KEY_KEEPER_EXIT_CUT
									       : EXIT_YES;
	flush_baseline_release(&runner->baseline);
	mem_free(runner);
	return error < 0 ? EXIT_IO : status;
}
