/*
 * Uses a lock file to keep two calls of a hook program for the same branch (a participant's part of
 * a transaction) from running at once, even across a crash of the coordinator.
 *
 * Only the process that owns a decision log makes calls for the branches in that log, so the lock
 * files need no protection against concurrent coordinators. They need no sync either, because no
 * call survives a reboot. If one call handles a batch of branches, their lock files are hard links
 * to one file.
 */
#include "bin/tpc-coord/participant/hook/hook_lock.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/path.h"
#include "codec/wire.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/fs/file.h"

#include "base/banned.h"

enum {
	RECORD_BYTES = 3 * 8 + HOOK_LOCK_BOOT_ID_BYTES,
	SURVIVOR_BYTES = 2 * 8, /* a process ID and a start time; these follow the record */
	SURVIVORS_MAX = 64, /* parents come first, and normally outlive their children */
	INHERITED_FD_MIN = 10 /* shell scripts use the lower numbers themselves */
};

struct hook_lock_name {
	struct hook_lock_name *next;
	const char *path;
};

/* The state of an earlier call. */
enum holder_state {
	HOLDER_GONE,
	HOLDER_RUNNING,
	HOLDER_OVERDUE /* running after its deadline, and identified with certainty */
};

void hook_lock_init(struct hook_lock *l, const char *directory)
{
	int fd = fd_open("/proc/sys/kernel/random/boot_id", O_RDONLY, 0);

	*l = (struct hook_lock){ .directory = directory, .fd = -1, .arena = ARENA_INIT };
	if (fd >= 0)
		(void)fd_read(fd, l->boot_id, sizeof(l->boot_id)); /* stays zero without /proc */
	fd_release(fd);
}

/*
 * Write the ID and start time of each survivor, a process that may not be signaled, to the lock
 * file at path. A later call waits for those processes; see find_survivor.
 */
static void write_survivors(const char *path, const struct descendant_tree *signaled)
{
	char list[SURVIVORS_MAX * SURVIVOR_BYTES];
	struct wire_writer w = wire_writer(list, sizeof(list));
	int fd;

	for (size_t i = 0; i < signaled->count && w.used < sizeof(list); i++) {
		if (!signaled->items[i].is_protected)
			continue;
		wire_put_u64(&w, signaled->items[i].pid);
		wire_put_u64(&w, signaled->items[i].started);
	}
	if (w.used == 0)
		return;
	/* The end of an earlier, longer list may remain, but names no unrelated process. */
	fd = fd_open(path, O_WRONLY | O_NOFOLLOW, 0);
	if (fd >= 0)
		(void)fd_write_at(fd, span_of(list, w.used), RECORD_BYTES);
	fd_release(fd);
}

/* Return a survivor in the lock file fd that is still alive, or 0. */
static pid_t find_survivor(int fd)
{
	char list[SURVIVORS_MAX * SURVIVOR_BYTES];
	int64_t size = fd_read_at(fd, list, sizeof(list), RECORD_BYTES);

	for (int64_t at = 0; at + SURVIVOR_BYTES <= size; at += SURVIVOR_BYTES) {
		struct wire w = wire_reader(span_of(list + at, SURVIVOR_BYTES));
		pid_t pid = (pid_t)wire_u64(&w);
		uint64_t start_time = wire_u64(&w);

		if (pid > 0 && start_time != 0 && descendants_start_time(pid) == start_time)
			return pid;
	}
	return 0;
}

/*
 * Determine from the lock file fd whether the earlier call that created it is still running. The
 * file records that call's process ID, start time (0 if unknown), deadline and boot ID.
 */
static enum holder_state read_holder(struct hook_lock *lock, int fd)
{
	/* Test the lock first: once it is free, the record cannot change. */
	bool is_locked = flock(fd, LOCK_EX | LOCK_NB) < 0;
	char record[RECORD_BYTES];
	struct wire reader = wire_reader(span_of(record, sizeof(record)));
	uint64_t pid, start_time;
	bool is_past_deadline;
	pid_t survivor;

	/* Without a record, a held lock means that the program is about to start. */
	if (fd_read_at(fd, record, sizeof(record), 0) != RECORD_BYTES)
		return is_locked ? HOLDER_RUNNING : HOLDER_GONE;
	pid = wire_u64(&reader);
	start_time = wire_u64(&reader);
	is_past_deadline = clock_now_ms() >= wire_u64(&reader);
	/* A record that is invalid or from another boot identifies no process. */
	if (pid == 0 || pid > INT32_MAX ||
	    !span_equal(wire_raw(&reader, sizeof(lock->boot_id)),
			span_of(lock->boot_id, sizeof(lock->boot_id))))
		return is_locked ? HOLDER_RUNNING : HOLDER_GONE;
	lock->earlier_pid = (pid_t)pid;
	/* The same start time proves that the recorded process is still alive. */
	if (start_time != 0 && descendants_start_time(lock->earlier_pid) == start_time)
		return is_past_deadline ? HOLDER_OVERDUE : HOLDER_RUNNING;
	/* Without /proc, the process ID may have been reused, so it must not be signaled. */
	if (start_time == 0 && is_locked && kill(lock->earlier_pid, 0) == 0)
		return HOLDER_RUNNING;
	/* The process has exited, but its termination may have left part of the call running. */
	survivor = find_survivor(fd);
	if (survivor != 0) {
		lock->earlier_pid = survivor;
		return HOLDER_RUNNING;
	}
	/* Other descendants that hold the lock count until the deadline. */
	return is_locked && !is_past_deadline ? HOLDER_RUNNING : HOLDER_GONE;
}

/* Examine the file of an earlier call, and remove it if that call is over. */
static enum holder_state examine_earlier_call(struct hook_lock *l, const char *path)
{
	int fd = fd_open(path, O_RDWR | O_NOFOLLOW, 0);
	enum holder_state state;

	if (fd < 0)
		return file_is_absent(fd) ? HOLDER_GONE : HOLDER_RUNNING;
	state = read_holder(l, fd);
	fd_release(fd);
	if (state == HOLDER_GONE)
		(void)unlink(path); /* a failure shows when the file is created again */
	return state;
}

/*
 * Take the next step in terminating an overdue call, and return whether any of its processes is
 * left. The first step sends SIGTERM and sets lock->kill_at_ms, which is 0 until then. Once that
 * time has come, each step sends SIGKILL.
 */
static bool continue_termination(struct hook_lock *lock, const char *path)
{
	size_t alive;
	int signal_number = 0; /* during the grace period, only look for the processes */

	if (lock->kill_at_ms == 0)
		signal_number = SIGTERM;
	else if (clock_now_ms() >= lock->kill_at_ms)
		signal_number = SIGKILL;

	if (lock->kill_at_ms == 0)
		lock->kill_at_ms = clock_now_ms() + HOOK_GRACE_MS;
	alive = descendants_signal_tree(&lock->earlier_tree, lock->earlier_pid, signal_number);
	if (signal_number != 0)
		write_survivors(path, &lock->earlier_tree);
	if (alive > 0)
		return true;
	lock->kill_at_ms = 0;
	return false;
}

/*
 * Create and lock the file at path. For each further branch of a batch, make path a hard link to
 * that file instead. Add path to l->names, so that it is removed later.
 */
static int create(struct hook_lock *l, const char *path)
{
	struct hook_lock_name *name;

	if (l->names != NULL) { /* an earlier branch of the batch has created the file */
		if (link(l->names->path, path) < 0)
			return -errno;
	} else {
		(void)mkdir(l->directory, 0700); /* it usually exists */
		l->fd = fd_open(path, O_RDWR | O_CREAT | O_EXCL, 0600);
		if (l->fd < 0)
			return l->fd;
		/* On a file system without locks, the recorded process is all there is. */
		(void)flock(l->fd, LOCK_EX | LOCK_NB);
	}
	name = arena_alloc(&l->arena, 1, sizeof(*name));
	name->path = arena_copy(&l->arena, span_str(path));
	name->next = l->names;
	l->names = name;
	return 0;
}

int hook_lock_acquire(struct hook_lock *l, const char *id, struct err *err)
{
	char *path = path_join(span_str(l->directory), span_str(id));
	bool is_terminating = l->kill_at_ms != 0; /* an earlier attempt has sent SIGTERM */
	enum holder_state state = is_terminating ? HOLDER_OVERDUE : examine_earlier_call(l, path);
	int r;

	/* Terminate an overdue call. Once none of its processes is left, look again. */
	if (state == HOLDER_OVERDUE && !continue_termination(l, path))
		state = examine_earlier_call(l, path);
	if (state != HOLDER_GONE && l->earlier_pid != 0) { /* its process is known */
		r = err_set(err, -EBUSY, "an earlier call is still running (process %d)",
			    (int)l->earlier_pid);
	} else if (state != HOLDER_GONE) {
		r = err_set(err, -EBUSY, "an earlier call may still hold %s", path);
	} else {
		r = create(l, path);
		if (r < 0) {
			err_set_errno(err, r);
			r = err_wrap(err, -ENOLCK, "cannot create %s", path);
		}
	}
	mem_free(path);
	return r;
}

bool hook_lock_add(struct hook_lock *l, const char *id)
{
	char *path = path_join(span_str(l->directory), span_str(id));
	bool is_taken = examine_earlier_call(l, path) == HOLDER_GONE && create(l, path) == 0;

	mem_free(path);
	return is_taken;
}

int hook_lock_inherit(const struct hook_lock *l, uint64_t deadline_ms)
{
	char record[RECORD_BYTES];
	struct wire_writer w = wire_writer(record, sizeof(record));
	int r;

	if (l->fd < 0)
		return 0; /* the lock could not be created, so the call runs without it */
	wire_put_u64(&w, (uint64_t)getpid());
	wire_put_u64(&w, descendants_start_time(getpid()));
	wire_put_u64(&w, deadline_ms);
	wire_put_raw(&w, span_of(l->boot_id, sizeof(l->boot_id)));
	r = fd_write(l->fd, span_of(record, sizeof(record)));
	/* Unlike l->fd, the duplicate is not closed on exec. */
	if (r == 0 && fcntl(l->fd, F_DUPFD, INHERITED_FD_MIN) < 0)
		r = -errno;
	return r;
}

void hook_lock_record_survivors(const struct hook_lock *l, const struct descendant_tree *signaled)
{
	if (l->names != NULL) /* all names lead to one file */
		write_survivors(l->names->path, signaled);
}

void hook_lock_close(struct hook_lock *l)
{
	fd_release(l->fd);
	l->fd = -1;
}

void hook_lock_release(struct hook_lock *l, bool is_finished)
{
	hook_lock_close(l);
	for (const struct hook_lock_name *name = l->names; name != NULL; name = name->next) {
		if (is_finished)
			(void)unlink(name->path); /* otherwise the next call removes it */
		else
			(void)examine_earlier_call(l, name->path);
	}
	mem_free(l->earlier_tree.items);
	arena_release(&l->arena);
}
