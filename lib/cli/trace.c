/*
 * Writes the debugging trace that HOLDFAST_TRACE turns on, to standard error or to a file.
 *
 * A trace file is normally opened again for each line. A descriptor that stayed open would be lost
 * in the helper processes that close all descriptors that they do not know.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "cli/trace.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/printable.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/fs/safe_path.h"
#include "os/fs/trust.h"
#include "os/log.h"

#include "base/banned.h"

#define PARENT_VARIABLE "HOLDFAST_TRACE_PARENT"

enum {
	PARENTS_BYTES_MAX = 80,
	LINE_BYTES = 512 /* less than PIPE_BUF, so that lines do not interleave */
};

static struct {
	const char *tool; /* NULL: the trace is off */
	char path[PATH_MAX]; /* empty: write to fd */
	int fd;
	char lineage[PARENTS_BYTES_MAX + 16]; /* the PIDs of the enclosing tools and of this one */
	trace_sink *_Atomic sink; /* replaces standard error in a daemon */
	_Atomic pid_t daemon;
} trace;

static bool is_safe_trace_file(const struct stat *st)
{
	return S_ISREG(st->st_mode) && trust_has_owner(st) && st->st_nlink == 1;
}

/*
 * Create the trace file, or open an existing one if it is safe. Return a descriptor or an error.
 *
 * An existing file is checked before the open, which could act on a device or wait for another
 * user's lease, and again afterwards, in case it was exchanged. The check also refuses /dev/fd/N,
 * which is a different file in each process.
 */
static int open_resolved(const struct safe_path *at, struct err *err)
{
	const int flags = O_WRONLY | O_APPEND | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY;
	int fd = fd_open_at(at->dir_fd, at->name, flags | O_CREAT | O_EXCL, 0600);
	struct stat before_open, opened;

	if (fd != -EEXIST)
		return fd < 0 ? err_set_errno(err, fd) : fd;
	if (fstatat(at->dir_fd, at->name, &before_open, AT_SYMLINK_NOFOLLOW) == 0 &&
	    is_safe_trace_file(&before_open)) {
		fd = fd_open_at(at->dir_fd, at->name, flags, 0);
		if (fd < 0)
			return err_set_errno(err, fd);
		if (fd_stat(fd, &opened) == 0 && opened.st_ino == before_open.st_ino &&
		    is_safe_trace_file(&opened))
			return fd;
		fd_release(fd);
	}
	return err_set(err, -EACCES, "not a regular file of this user or root with a single link");
}

static int open_file(const char *path, struct err *err)
{
	struct safe_path at;
	int r = safe_path_resolve(&at, path, err);

	if (r < 0)
		return r;
	r = open_resolved(&at, err);
	fd_release(at.dir_fd);
	return r;
}

/* Return whether standard error is closed (see fd_guard_standard) or has no reader. */
static bool is_stderr_broken(void)
{
	struct pollfd state = { .fd = STDERR_FILENO };

	return poll(&state, 1, 0) == 1 || (fcntl(STDERR_FILENO, F_GETFL) & O_ACCMODE) == O_RDONLY;
}

/* getppid would name a supervisor or a shell, so each tool passes its lineage on. */
static void extend_lineage(void)
{
	const char *parents = secure_getenv(PARENT_VARIABLE);

	if (parents == NULL || strlen(parents) > PARENTS_BYTES_MAX ||
	    parents[strspn(parents, "0123456789/")] != '\0')
		parents = "";
	(void)snprintf(trace.lineage, sizeof(trace.lineage), "%s%s%d", parents,
		       parents[0] == '\0' ? "" : "/", (int)getpid());
	(void)unsetenv(PARENT_VARIABLE); /* it must move to the end; see own_argv_erase */
	(void)setenv(PARENT_VARIABLE, trace.lineage, 1); /* a failure only shortens a prefix */
}

void trace_open(const char *tool)
{
	const char *value = secure_getenv("HOLDFAST_TRACE");

	if (value == NULL || value[0] == '\0' || strcmp(value, "0") == 0)
		return;
	/* "1" selects standard error, and any other value names a file. */
	if (strcmp(value, "1") != 0) {
		struct err err;
		int fd = value[0] == '/' && strlen(value) < sizeof(trace.path)
				 ? open_file(value, &err)
				 : err_set(&err, -EINVAL, "expected 0, 1 or an absolute path");

		if (fd < 0) {
			log_warning_cause(&err, "ignoring HOLDFAST_TRACE");
			return;
		}
		fd_release(fd); /* it was only a test; each line opens the file again */
		memcpy(trace.path, value, strlen(value) + 1);
	} else if (is_stderr_broken()) {
		/*
		 * Turn the trace off for child processes too. This tool would fail when it relays
		 * the trace of its command to the broken standard error.
		 */
		(void)unsetenv("HOLDFAST_TRACE"); /* the name is valid */
		return;
	}
	trace.fd = STDERR_FILENO;
	extend_lineage();
	trace.tool = tool; /* this turns the trace on */
}

void trace_enter_daemon(trace_sink *sink)
{
	(void)unsetenv("HOLDFAST_TRACE"); /* both names are valid */
	(void)unsetenv(PARENT_VARIABLE);
	trace.daemon = getpid();
	if (trace.path[0] == '\0' && trace.fd == STDERR_FILENO)
		trace.sink = sink;
}

void trace_keep_open(void)
{
	if (trace.path[0] != '\0') {
		trace.fd = open_file(trace.path, NULL);
		trace.path[0] = '\0';
	}
}

bool trace_is_on(void)
{
	return trace.tool != NULL;
}

/* Write a line unless the reader is behind, and discard the SIGPIPE of a reader that has gone. */
static void write_line(int fd, struct span line)
{
	struct pollfd ready = { .fd = fd, .events = POLLOUT };
	sigset_t blocked, before;

	if (poll(&ready, 1, 0) != 1 || ready.revents != POLLOUT)
		return;
	sigemptyset(&blocked);
	sigaddset(&blocked, SIGPIPE);
	pthread_sigmask(SIG_BLOCK, &blocked, &before);
	if (fd_write(fd, line) == -EPIPE)
		(void)sigtimedwait(&blocked, NULL, &(struct timespec){ 0 });
	pthread_sigmask(SIG_SETMASK, &before, NULL);
}

static void write_event(struct span text)
{
	char line[LINE_BYTES], now[CLOCK_TEXT_BYTES];
	int fd = trace.path[0] == '\0' ? trace.fd : open_file(trace.path, NULL);
	size_t size = (size_t)snprintf(line, sizeof(line),
				       "%.40s %.40s[%s] trace: ", clock_text(clock_wall_ms(), now),
				       trace.tool, trace.lineage);

	size += printable_copy_message(line + size, sizeof(line) - 1 - size, &text, false);
	line[size++] = '\n';
	if (fd >= 0)
		write_line(fd, span_of(line, size));
	if (fd >= 0 && trace.path[0] != '\0')
		fd_release(fd); /* the trace never changes a result */
}

void trace_write(const char *format, ...)
{
	char text[LINE_BYTES];
	int saved_errno = errno;
	va_list args;

	va_start(args, format);
	(void)vsnprintf(text, sizeof(text), format, args); /* a long line is truncated */
	va_end(args);
	if (trace.sink == NULL)
		write_event(span_str(text));
	else if (trace.daemon == getpid()) /* the standard error of a fork may be a caller's */
		trace.sink(text);
	errno = saved_errno;
}

void trace_program(const char *event, const char *name)
{
	char *path;

	if (!trace_is_on() || name == NULL)
		return;
	path = trust_find_program(name);
	trace_write("%s program=%s", event, path == NULL ? "unknown" : name);
	mem_free(path);
}

bool trace_is_plain(struct span name)
{
	for (size_t i = 0; i < name.len; i++)
		if (!isalnum((unsigned char)name.data[i]) && strchr("-._/", name.data[i]) == NULL)
			return false;
	return true;
}

const char *trace_host(const char *name)
{
	struct in6_addr address;

	if (name == NULL)
		return "";
	if (trace_is_plain(span_str(name)) || inet_pton(AF_INET6, name, &address) == 1)
		return name;
	return "***";
}
