/*
 * Receives the sd_notify(3) messages of the command that `hbmon send` runs, and detects when the
 * command hangs.
 *
 * The notification socket normally has a path in the file system, which a sandbox can hide from
 * other processes. Messages are then accepted from hbmon's user, from root and from hbmon's
 * descendants.
 *
 * Without a writable TMPDIR, the socket gets an abstract name instead. Any process can reach such a
 * name, so only messages from descendants are accepted. A message is then lost if the process that
 * sent it exits before hbmon has identified that process.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "bin/hbmon/sender/notify.h"

#include <errno.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/num.h"
#include "daemon/readiness.h"
#include "os/fd.h"
#include "os/random.h"
#include "process/descendants.h"

#include "base/banned.h"

enum {
	MESSAGE_BYTES = 4096,
	WATCHDOG_US = 10000000,
	WATCHDOG_MIN_US = 1000,
	CHANGE_PERIODS = 9 /* for starting or stopping: by default 90 s, as in systemd */
};

static const uint64_t watchdog_max_us = (uint64_t)1 << 50;

struct notify {
	struct notify_config config;
	int fd;
	struct loop_poll *poll;
	struct loop_timer *timer; /* the time limit for starting, and then the watchdog */
	uint64_t watchdog_us;
	bool is_ready, is_hung, is_stopping;
	bool has_watchdog; /* a period was specified, or the command has sent WATCHDOG=1 */
	bool is_watchdog_off; /* the latest period was 0 */
	char name[sizeof(((struct sockaddr_un *)0)->sun_path) + 1], period[NUM_TEXT_BYTES];
	struct child_variable variables[4]; /* includes the terminator */
};

/* This needs no /proc. The ID is 0 for a process outside this PID namespace. */
static bool is_child(pid_t pid)
{
	siginfo_t info;

	return pid > 0 && waitid(P_PID, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT) == 0;
}

static bool is_descendant(pid_t pid)
{
	size_t count;
	struct descendant *all = descendants_find(DESCENDANTS_ALL, &count);
	bool is_found = false;

	for (size_t i = 0; i < count; i++)
		is_found = is_found || all[i].pid == (uint64_t)pid;
	mem_free(all);
	return is_found;
}

static void set_hung(struct notify *n, bool is_hung)
{
	if (is_hung != n->is_hung)
		n->config.on_notification(n->config.arg, is_hung ? NOTIFY_HUNG : NOTIFY_ALIVE);
	n->is_hung = is_hung;
}

static void on_watchdog_timeout(void *arg)
{
	set_hung(arg, true);
}

/* Restart the timer, with a time limit of at least least_us. */
static void restart_watchdog(struct notify *n, uint64_t least_us)
{
	uint64_t limit_us = n->watchdog_us * (n->is_stopping || !n->is_ready ? CHANGE_PERIODS : 1);

	if (limit_us < least_us)
		limit_us = least_us;
	/* A command that is ready and does not use the watchdog has no time limit. */
	loop_timer_set(n->timer, n->is_ready && !n->has_watchdog
					 ? UINT64_MAX
					 : loop_now_ms(n->config.loop) + limit_us / 1000 + 1);
}

/*
 * Act on one line of an sd_notify(3) message, and return whether it was understood.
 *
 * restart_watchdog restarts the timer that detects a hang. Its second argument is a minimum for the
 * time limit, so 0 selects the usual limit.
 */
static bool read_line(struct notify *n, struct span line)
{
	const size_t watchdog_prefix_len = sizeof("WATCHDOG_USEC=") - 1;
	const size_t extend_prefix_len = sizeof("EXTEND_TIMEOUT_USEC=") - 1;
	uint64_t period_us;

	if (span_equal(line, SPAN_LITERAL("READY=1"))) {
		if (n->is_ready)
			return true; /* the end of a reload */
		n->is_ready = true;
		restart_watchdog(n, 0);
		set_hung(n, false);
		n->config.on_notification(n->config.arg, NOTIFY_READY);
	} else if (span_equal(line, SPAN_LITERAL("WATCHDOG=1"))) {
		n->has_watchdog = !n->is_watchdog_off;
		if (!n->is_ready)
			return true; /* as in systemd, the time limit for starting stays in force */
		restart_watchdog(n, 0);
		set_hung(n, false);
	} else if (span_equal(line, SPAN_LITERAL("WATCHDOG=trigger"))) {
		set_hung(n, true);
	} else if (span_equal(line, SPAN_LITERAL("STOPPING=1"))) {
		n->is_stopping = true;
		restart_watchdog(n, 0);
	} else if (span_equal(line, SPAN_LITERAL("WATCHDOG_USEC=0"))) {
		n->is_watchdog_off = true;
		n->has_watchdog = false;
		if (n->is_ready)
			restart_watchdog(n, 0);
	} else if (span_starts(line, SPAN_LITERAL("WATCHDOG_USEC=")) &&
		   num_parse(span_from(line, watchdog_prefix_len), WATCHDOG_MIN_US, watchdog_max_us,
			     &period_us) == 0) {
		n->watchdog_us = period_us;
		n->is_watchdog_off = false;
		n->has_watchdog = true;
		restart_watchdog(n, 0);
	} else if (span_starts(line, SPAN_LITERAL("EXTEND_TIMEOUT_USEC=")) &&
		   num_parse(span_from(line, extend_prefix_len), 0, watchdog_max_us, &period_us) ==
			   0) {
		restart_watchdog(n, period_us);
	} else {
		return false;
	}
	return true;
}

static bool is_informational(struct span line)
{
	/* systemd also ends a line at a carriage return. */
	if (span_find(line, '\r') < line.len || span_find(line, '\0') < line.len)
		return false;
	return span_starts(line, SPAN_LITERAL("STATUS=")) ||
	       span_starts(line, SPAN_LITERAL("RELOADING=")) ||
	       span_starts(line, SPAN_LITERAL("MONOTONIC_USEC="));
}

/*
 * Act on a message, and forward its known lines. systemd sees the credentials of this process, so
 * it would obey a line such as MAINPID= that it refuses from an unprivileged command.
 */
static void read_message(struct notify *n, struct span message)
{
	struct buf known = BUF_INIT(2 * MESSAGE_BYTES);
	struct span line;

	while (span_cut(&message, '\n', &line)) {
		if (!read_line(n, line) && !is_informational(line))
			continue;
		if (known.size > 0)
			buf_add_char(&known, '\n');
		buf_add(&known, line);
	}
	if (known.size > 0)
		readiness_notify(n->config.socket, known.data);
	buf_release(&known);
}

/* Return whether a message from this process is accepted; see the comment at the top. */
static bool is_trusted(const struct notify *n, const struct ucred *from)
{
	bool has_path = n->name[0] == '/'; /* otherwise, any process can reach the socket */

	if (has_path && (from->uid == 0 || from->uid == geteuid()))
		return true;
	return is_child(from->pid) || is_descendant(from->pid);
}

/* Receive one datagram with its sender's credentials, and act on it if the sender is trusted. */
static void on_message(void *arg, unsigned events)
{
	struct notify *n = arg;
	char bytes[MESSAGE_BYTES];
	union {
		struct cmsghdr head;
		char bytes[CMSG_SPACE(sizeof(struct ucred))];
	} control;
	struct iovec part = { .iov_base = bytes, .iov_len = sizeof(bytes) - 1 };
	struct msghdr message = { .msg_iov = &part,
				  .msg_iovlen = 1,
				  .msg_control = control.bytes,
				  .msg_controllen = sizeof(control.bytes) };
	ssize_t size = recvmsg(n->fd, &message, MSG_CMSG_CLOEXEC);
	const struct cmsghdr *head = size < 0 ? NULL : CMSG_FIRSTHDR(&message);
	struct ucred from;

	(void)events;
	if (head == NULL || head->cmsg_type != SCM_CREDENTIALS)
		return;
	memcpy(&from, CMSG_DATA(head), sizeof(from));
	if (is_trusted(n, &from))
		read_message(n, span_of(bytes, (size_t)size));
}

/*
 * Bind the socket to a random name in TMPDIR, and store that in n->name. Return false on failure.
 */
static bool bind_path(struct notify *n)
{
	struct sockaddr_un name = { .sun_family = AF_UNIX };
	const char *directory = getenv("TMPDIR");
	mode_t old_mask = umask(0); /* every user may send, as the command may change its user */
	uint64_t bits;
	int size;

	random_fill(&bits, sizeof(bits));
	size = snprintf(name.sun_path, sizeof(name.sun_path), "%s/hbmon-%016" PRIx64,
			directory != NULL && directory[0] == '/' ? directory : "/tmp", bits);
	if ((size_t)size < sizeof(name.sun_path) &&
	    bind(n->fd, (const struct sockaddr *)&name, sizeof(name)) == 0)
		memcpy(n->name, name.sun_path, sizeof(name.sun_path));
	(void)umask(old_mask);
	return n->name[0] != '\0';
}

/* Create and bind the notification socket, and set n->name. Return 0 or a negative errno. */
static int open_socket(struct notify *n)
{
	struct sockaddr_un name = { .sun_family = AF_UNIX };
	socklen_t size = sizeof(name);
	int yes = 1;

	n->fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (n->fd < 0 || setsockopt(n->fd, SOL_SOCKET, SO_PASSCRED, &yes, sizeof(yes)) < 0)
		return -errno;
	if (bind_path(n))
		return 0;
	/*
	 * Binding without a name makes the kernel choose an abstract one. That starts with a NUL
	 * byte, which NOTIFY_SOCKET writes as "@".
	 */
	if (bind(n->fd, (const struct sockaddr *)&name, sizeof(name.sun_family)) < 0 ||
	    getsockname(n->fd, (struct sockaddr *)&name, &size) < 0)
		return -errno;
	(void)snprintf(n->name, sizeof(n->name), "@%.*s",
		       (int)(size - offsetof(struct sockaddr_un, sun_path) - 1), name.sun_path + 1);
	return 0;
}

int notify_open(struct notify **out, const struct notify_config *config, struct err *err)
{
	struct notify *n = mem_zalloc(1, sizeof(*n));
	int r;

	*n = (struct notify){ .config = *config, .fd = -1 };
	n->has_watchdog =
		config->watchdog != NULL && num_parse(span_str(config->watchdog), WATCHDOG_MIN_US,
						      watchdog_max_us, &n->watchdog_us) == 0;
	if (!n->has_watchdog)
		n->watchdog_us = WATCHDOG_US;
	n->is_watchdog_off = config->watchdog != NULL && strcmp(config->watchdog, "0") == 0;
	n->timer = loop_timer_new(config->loop, on_watchdog_timeout, n);
	(void)snprintf(n->period, sizeof(n->period), "%" PRIu64, n->watchdog_us);
	n->variables[0] = (struct child_variable){ "NOTIFY_SOCKET", n->name };
	n->variables[1] =
		(struct child_variable){ "WATCHDOG_USEC", n->is_watchdog_off ? NULL : n->period };
	/* libsystemd disables the watchdog if this variable names another process. */
	n->variables[2] = (struct child_variable){ "WATCHDOG_PID", NULL };
	r = open_socket(n);
	if (r == 0)
		n->poll = loop_poll_new(config->loop, n->fd, on_message, n);
	/* Either the socket could not be opened, or the loop cannot watch it (ENOSPC). */
	if (n->poll == NULL) {
		notify_free(n);
		return err_wrap(err, err_set_errno(err, r < 0 ? r : -ENOSPC), "--sd-notify");
	}
	loop_poll_set(n->poll, LOOP_READABLE);
	restart_watchdog(n, 0);
	*out = n;
	return 0;
}

const struct child_variable *notify_variables(const struct notify *n)
{
	return n->variables;
}

void notify_free(struct notify *n)
{
	if (n == NULL)
		return;
	loop_poll_free(n->poll);
	fd_release(n->fd);
	if (n->name[0] == '/')
		(void)unlink(n->name); /* at worst, it is left behind */
	loop_timer_free(n->timer);
	mem_free(n);
}
