/*
 * Holds back the standard output of a command that may be retried, so that the reader gets only the
 * output of the last attempt. This module decides whether that is necessary, creates the temporary
 * file, reports its size while the command runs, and finally copies it to standard output.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "process/relay/held_output.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/mem.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/fs/spill_file.h"
#include "os/log.h"
#include "process/child_run.h"

#include "base/banned.h"

enum {
	FIRST_REPORT_MS = 10000,
	NEXT_REPORT_MS = 60000,
	PIECE_BYTES = 1 << 16
};

/* Their value is KIND:DEVICE:INODE, so that they concern no other pipe. */
static constexpr char STEP_PIPE_VARIABLE[] = "ONCE_STEP_OUTPUT";
static constexpr char RUN_PIPE_VARIABLE[] = "ONCE_RUN_OUTPUT";

static bool format_pipe(int fd, const char *name, const char *kind,
			char variable[static OUTPUT_PIPE_VARIABLE_BYTES])
{
	struct stat st;

	if (fd_stat(fd, &st) < 0 || !S_ISFIFO(st.st_mode))
		return false;
	(void)snprintf(variable, OUTPUT_PIPE_VARIABLE_BYTES, "%s=%s:%" PRIu64 ":%" PRIu64, name,
		       kind, (uint64_t)st.st_dev, (uint64_t)st.st_ino);
	return true;
}

/* Return whether a variable says that standard output is a pipe to this kind of file. */
static bool is_described_as(const char *name, const char *kind)
{
	const char *value = getenv(name);
	char expected[OUTPUT_PIPE_VARIABLE_BYTES];

	return value != NULL && format_pipe(STDOUT_FILENO, name, kind, expected) &&
	       strcmp(value, expected + strlen(name) + 1) == 0;
}

bool output_describe_pipe(int fd, bool is_step, char variable[static OUTPUT_PIPE_VARIABLE_BYTES])
{
	const char *name = is_step ? STEP_PIPE_VARIABLE : RUN_PIPE_VARIABLE;

	if (output_is_log() || (is_step && is_described_as(RUN_PIPE_VARIABLE, "log")))
		return format_pipe(fd, name, "log", variable);
	if (output_is_appended() || (is_step && is_described_as(RUN_PIPE_VARIABLE, "appended")))
		return format_pipe(fd, name, "appended", variable);
	return false;
}

bool output_is_log(void)
{
	struct stat out, other;

	if (fd_stat(STDOUT_FILENO, &out) < 0 || isatty(STDOUT_FILENO))
		return true;
	if (is_described_as(STEP_PIPE_VARIABLE, "log"))
		return true;
	if (S_ISCHR(out.st_mode) && stat("/dev/null", &other) == 0 && out.st_rdev == other.st_rdev)
		return true;
	return fd_stat(STDERR_FILENO, &other) == 0 && out.st_dev == other.st_dev &&
	       out.st_ino == other.st_ino;
}

bool output_is_appended(void)
{
	struct stat st;

	if (is_described_as(STEP_PIPE_VARIABLE, "appended"))
		return true;
	return fd_stat(STDOUT_FILENO, &st) == 0 && S_ISREG(st.st_mode) &&
	       (fcntl(STDOUT_FILENO, F_GETFL) & O_APPEND) != 0;
}

bool held_output_is_emptied(void)
{
	struct stat st;

	return fd_stat(STDOUT_FILENO, &st) == 0 && S_ISREG(st.st_mode) && st.st_size == 0 &&
	       !output_is_appended();
}

int held_output_open(struct held_output *h)
{
	assert(h->fd < 0);
	h->fd = spill_file_open();
	h->report_ms = clock_now_ms() + FIRST_REPORT_MS;
	return h->fd < 0 ? h->fd : 0;
}

void held_output_release(struct held_output *h)
{
	fd_release(h->fd); /* its contents are no longer needed */
	h->fd = -1;
}

uint64_t held_output_report(struct held_output *h, const char *name)
{
	uint64_t now_ms = clock_now_ms();
	struct stat st;

	if (h->fd < 0)
		return UINT64_MAX;
	if (now_ms < h->report_ms)
		return h->report_ms - now_ms;
	if (fd_stat(h->fd, &st) == 0 && st.st_size > 0)
		log_warning_hint(LOG_TEXT("%s: holding %" PRIu64
					  " bytes of output until the attempt ends",
					  name, (uint64_t)st.st_size),
				 "to see the output of every attempt at once, add >&2");
	h->report_ms = now_ms + NEXT_REPORT_MS;
	return NEXT_REPORT_MS;
}

int held_output_deliver(struct held_output *h, int fd, int received_signal)
{
	sigset_t termination = child_termination_signals();
	char *piece = mem_alloc(PIECE_BYTES);
	uint64_t offset = 0;
	int64_t n = 0;
	int r = 0;

	if (received_signal != 0)
		sigdelset(&termination, received_signal);
	(void)sigprocmask(SIG_UNBLOCK, &termination, NULL); /* cannot fail with these arguments */
	while (r == 0 && (n = fd_read_at(h->fd, piece, PIECE_BYTES, offset)) > 0) {
		r = fd_write(fd, span_of(piece, (size_t)n));
		offset += (uint64_t)n;
	}
	mem_free(piece);
	held_output_release(h);
	if (r == -EPIPE)
		r = 0; /* the reader has left */
	return n < 0 ? (int)n : r;
}
