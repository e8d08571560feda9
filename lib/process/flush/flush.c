/*
 * Flushes the file systems in a child process, so that the caller does not block.
 * process/flush/flush_mounts does the actual flushing.
 *
 * The child confirms a completed flush with a single write to a pipe. It writes the text of a
 * warning, which is usually empty, followed by a NUL. Without the NUL, the text explains why the
 * flush is not confirmed. The child of a flusher gets a packet for each flush, with the baseline
 * and that pipe.
 */
#include "process/flush/flush.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/num.h"
#include "cli/trace.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "process/flush/flush_mounts.h"
#include "process/packet.h"
#include "process/reap.h"
#include "process/supervisor/shelter.h"

#include "base/banned.h"

enum {
	WARN_AFTER_MS = 10000,
	RETRY_DEAD_MS = 2000
};

/* Make this process a flush's child, which keeps only one descriptor. */
static void become_child(int kept_fd)
{
	sigset_t all;

	sigfillset(&all);
	(void)sigprocmask(SIG_SETMASK, &all, NULL); /* a shutdown signals every process */
	shelter_enter(); /* so that no supervisor waits for this process */
	for (int fd = 0; fd <= 2; fd++)
		if (fd != kept_fd)
			fd_release(fd); /* the parent still has it open */
	fd_close_others(&kept_fd, 1);
	(void)!chdir("/"); /* do not keep a file system busy */
}

static struct buf flush_and_report(const struct flush_baseline *baseline)
{
	struct buf report = BUF_INIT(PIPE_BUF);

	if (flush_mounts(baseline, &report))
		buf_add_char(&report, '\0');
	return report;
}

/*
 * Run the child: flush the file systems, and confirm that on confirm_fd. Without a baseline, flush
 * only the dead ones, and confirm nothing.
 */
[[noreturn]] static void run_child(const struct flush_baseline *baseline, int confirm_fd)
{
	struct buf report = {};

	become_child(confirm_fd);
	if (baseline == NULL)
		flush_mounts_retry_dead();
	else
		report = flush_and_report(baseline);
	_exit(fd_write(confirm_fd, buf_span(&report)) < 0 ? 1 : 0);
}

/* Run the child of a flusher. It exits after a flush that has left a helper, as on a dead mount. */
[[noreturn]] static void serve(int socket)
{
	struct process_packet request = PACKET_INIT;
	bool is_last = false;

	become_child(socket);
	while (!is_last && packet_receive(socket, &request) && request.passed.count == 1) {
		const struct flush_baseline baseline = {
			.mounts = (void *)request.bytes.data,
			.count = request.bytes.size / sizeof(baseline.mounts[0]),
		};
		struct buf report = flush_and_report(&baseline);

		is_last = waitid(P_ALL, 0, &(siginfo_t){}, WEXITED | WNOHANG | WNOWAIT) == 0;
		if (is_last)
			fd_release(socket); /* first, so that the next request cannot get lost */
		(void)fd_write(request.passed.fds[0],
			       buf_span(&report)); /* its reader may have left */
		fd_release(request.passed.fds[0]);
		buf_release(&report);
	}
	_exit(0);
}

/* Set f->child and f->fd, and return whether a child could be created. */
static bool start_child(struct flush *f, const struct flush_baseline *baseline)
{
	int ends[2] = { -1, -1 };

	f->child = pipe2(ends, O_CLOEXEC | O_NONBLOCK) < 0 ? -1 : fork();
	if (f->child == 0)
		run_child(baseline, ends[1]);
	fd_release(ends[1]);
	f->fd = ends[0];
	if (f->child < 0)
		flush_release(f);
	return f->child > 0;
}

/* Call this once f->fd has been readable. */
static void reap_child(const struct flush *f)
{
	while (waitpid(f->child, NULL, 0) < 0 && errno == EINTR)
		; /* the child is exiting */
}

static bool has_recorded_dead_disk(const struct flush_baseline *baseline)
{
	for (size_t i = 0; i < baseline->count; i++)
		if (baseline->mounts[i].state == FLUSH_DISK_RECORDED_DEAD)
			return true;
	return false;
}

void flush_prepare(struct flush_baseline *baseline)
{
	struct flush f;

	flush_baseline_refresh(baseline);
	if (!has_recorded_dead_disk(baseline) || !start_child(&f, NULL))
		return;
	if (poll(&(struct pollfd){ .fd = f.fd, .events = POLLIN }, 1, RETRY_DEAD_MS) > 0)
		reap_child(&f);
	flush_release(&f);
	flush_baseline_refresh(baseline);
}

static void begin(struct flush *f, const char *opt_out)
{
	TRACE("flush-start");
	*f = (struct flush){ .state = FLUSH_RUNNING,
			     .warn_ms = clock_now_ms() + WARN_AFTER_MS,
			     .opt_out = opt_out };
}

static void start_alone(struct flush *f, const struct flush_baseline *baseline)
{
	if (start_child(f, baseline))
		return;
	sync();
	TRACE("flush-end result=done");
	f->state = FLUSH_DONE;
}

void flush_start(struct flush *f, const struct flush_baseline *baseline, const char *opt_out)
{
	begin(f, opt_out);
	start_alone(f, baseline);
}

void flusher_close(struct flusher *flusher)
{
	if (flusher->child == 0)
		return;
	fd_release(flusher->socket);
	if (!flusher->is_busy)
		reap_helper(flusher->child);
	*flusher = (struct flusher){};
}

/* Give the flusher a new child, and return whether that was possible. */
static bool replace_child(struct flusher *flusher)
{
	int ends[2];
	pid_t child;

	flusher_close(flusher);
	if (packet_open_pair(ends) < 0)
		return false;
	child = fork();
	if (child == 0)
		serve(ends[1]);
	fd_release(ends[1]);
	if (child < 0) {
		fd_release(ends[0]);
		return false;
	}
	*flusher = (struct flusher){ .child = child, .socket = ends[0] };
	return true;
}

/* Ask the flusher's child for a flush, and set f->fd. Return false if it cannot be asked. */
static bool ask_child(struct flusher *flusher, struct flush *f,
		      const struct flush_baseline *baseline)
{
	struct process_packet request = PACKET_INIT;
	int ends[2];

	if (flusher->child == 0 || flusher->is_busy || pipe2(ends, O_CLOEXEC | O_NONBLOCK) < 0)
		return false;
	request.passed.fds[request.passed.count++] = ends[1];
	buf_add(&request.bytes,
		span_of(baseline->mounts, baseline->count * sizeof(baseline->mounts[0])));
	flusher->is_busy = packet_send(flusher->socket, &request) == 0;
	fd_release(ends[1]);
	f->fd = ends[0];
	if (!flusher->is_busy)
		flush_release(f);
	return flusher->is_busy;
}

void flusher_start(struct flusher *flusher, struct flush *f, const struct flush_baseline *baseline,
		   const char *opt_out)
{
	begin(f, opt_out);
	if (ask_child(flusher, f, baseline) ||
	    (replace_child(flusher) && ask_child(flusher, f, baseline)))
		f->flusher = flusher;
	else
		start_alone(f, baseline);
}

/* Log the child's report, which is empty if the child has died, and return the flush's state. */
static enum flush_state read_report(struct span report)
{
	if (report.len == 0 || report.data[report.len - 1] != '\0') {
		TRACE("flush-end result=unconfirmed");
		if (report.len > 0)
			log_error("%.*s", (int)report.len, report.data);
		return FLUSH_UNCONFIRMED;
	}
	TRACE("flush-end result=%s", report.len > 1 ? "partial" : "done");
	if (report.len > 1) /* a warning precedes the NUL */
		log_warning_hint(report.data, "a power failure may lose recent writes there; "
					      "repair or unmount any dead disk or network mount");
	return FLUSH_DONE;
}

enum flush_state flush_check(struct flush *f)
{
	char warning[PIPE_BUF];
	int64_t n;

	if (f->state != FLUSH_RUNNING)
		return f->state;
	n = fd_read(f->fd, warning, sizeof(warning));
	if (n != -EAGAIN) {
		f->state = read_report(span_of(warning, n > 0 ? (size_t)n : 0));
		flush_release(f);
		if (f->flusher == NULL)
			reap_child(f);
		else
			f->flusher->is_busy = false;
	} else if (flush_due_ms(f) == 0) {
		f->warn_ms = UINT64_MAX; /* warn only once */
		log_warning_hint("waiting for the file systems to be flushed",
				 "look for a slow or suspended disk; %s skips the flush, if you "
				 "accept that a power failure can lose work that is recorded as "
				 "done",
				 f->opt_out);
	}
	return f->state;
}

uint64_t flush_due_ms(const struct flush *f)
{
	if (f->warn_ms == UINT64_MAX)
		return UINT64_MAX;
	return f->warn_ms - num_min(f->warn_ms, clock_now_ms());
}

void flush_release(struct flush *f)
{
	fd_release(f->fd);
	f->fd = -1;
}

bool flush_run(const char *opt_out)
{
	struct flush_baseline baseline = {};
	struct flush f;

	flush_prepare(&baseline);
	flush_start(&f, &baseline, opt_out);
	flush_baseline_release(&baseline);
	while (flush_check(&f) == FLUSH_RUNNING)
		(void)poll(&(struct pollfd){ .fd = f.fd, .events = POLLIN }, 1,
			   (int)num_min(flush_due_ms(&f), INT_MAX));
	return f.state == FLUSH_DONE;
}
