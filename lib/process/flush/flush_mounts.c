/*
 * Flushes the mounted file systems to disk, by calling syncfs(2) once for each file system in
 * /proc/self/mountinfo.
 *
 * A plain sync(2) could hang. One unwritten page on a dead network mount blocks sync(2) until the
 * server returns, even if that mount belongs to another container, and no signal interrupts it.
 *
 * Each file system except the root gets a helper process, which first tests whether the file system
 * responds, by opening a mount point and calling statfs(2). The helper can be killed during these
 * two calls, but not during the syncfs that follows. The rules for waiting are:
 *
 * - A local file system is awaited without limit, because the user's command may have written to
 *   it.
 * - Any other file system is skipped unless it responds within two seconds. NFS normally writes a
 *   file back when it is closed, so a command that had written to a dead mount would not have
 *   exited. With a write delegation, NFS may defer that write, so a file system that does respond
 *   is never skipped.
 * - If another mount hides a disk, or this user cannot read a mount point, only sync(2) can flush
 *   that file system. sync(2) is then called, but only if all other file systems have responded,
 *   and it is awaited for at most eight seconds.
 * - An unreadable vfat mount is ignored. Most hosts have an EFI partition that only root can read,
 *   so all other users would otherwise need sync(2) for every flush.
 *
 * syncfs(2) reports a lost write once to each descriptor. If a second call succeeds, the file
 * system works but has lost data, which may be the command's. If the second call fails too, the
 * file system is dead. Both are recorded for other flushes (process/flush/flush_errors.h). A disk
 * that was dead before the command started is only named in the warning, so that it stops no later
 * job.
 */
#include "process/flush/flush_mounts.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/btrfs.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/num.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/fs/mount_point.h"
#include "process/flush/flush_errors.h"
#include "process/flush/flush_table.h"

#include "base/banned.h"

enum {
	RESPONSE_MS = 2000,
	SYNC_MS = 8000,
	REAP_MS = 1000, /* for killed helpers */
	POLL_MS = 50,
	HELPERS_MAX = 64,
	NAMES_MAX = 3, /* in the warning */
	NAME_BYTES_MAX = 150
};

/* A call to these may wait for a daemon, and then cannot be killed. */
static const char daemon_types[] = "autofs fuse";

enum outcome {
	PENDING,
	FLUSHING, /* it has responded */
	FLUSHED,
	IGNORED,
	INACCESSIBLE,
	UNRESPONSIVE,
	FAILING, /* every flush fails */
	/* The command's writes may be lost. */
	LOST_WRITE, /* one flush has failed, and a later one has succeeded */
	DIED, /* it is FAILING, but was not before the command */
	FORCED_READ_ONLY
};

struct file_system {
	const struct mountinfo *mounts; /* the shortest mount point first */
	size_t mount_count;
	pid_t helper;
	bool is_shut_down; /* it is local, and its root gives an I/O error, as that of XFS does */
	/* The helper writes these through shared memory. */
	_Atomic enum outcome outcome;
	_Atomic uint64_t deadline_ms; /* for the response */
	_Atomic bool is_unreadable; /* it responds, but its root cannot be opened */
	_Atomic bool is_cleanly_read_only; /* see denies_error */
};

struct survey {
	const struct flush_baseline *baseline;
	struct flush_table table;
	struct file_system *systems, *running[HELPERS_MAX];
	size_t systems_size, system_count, running_count;
	bool has_lost_helper;
};

/* --- The table of mounts. */

static bool has_type(const struct mountinfo *m, const char *types)
{
	return span_list_has(types, m->type);
}

static bool was_writable(const struct survey *s, const struct mountinfo *m)
{
	const struct flush_baseline_mount *before =
		flush_baseline_find(s->baseline, flush_table_device(m));

	return before != NULL && before->state == FLUSH_DISK_WRITABLE;
}

/* Add an entry to s->systems for each device that this function accepts. */
static void list_systems(struct survey *s,
			 bool (*is_wanted)(const struct survey *, const struct mountinfo *))
{
	struct file_system *fs = NULL;

	for (size_t i = 0; i < s->table.count; i++) {
		const struct mountinfo *m = &s->table.mounts[i];

		if (fs != NULL && flush_table_device(fs->mounts) == flush_table_device(m)) {
			fs->mount_count++;
		} else if (!has_type(m, daemon_types) && is_wanted(s, m)) {
			fs = &s->systems[s->system_count++];
			fs->mounts = m;
			fs->mount_count = 1;
		}
	}
}

static bool may_have_writes(const struct survey *s, const struct mountinfo *m)
{
	return !m->is_read_only || was_writable(s, m);
}

static bool is_recorded_dead(const struct survey *s, const struct mountinfo *m)
{
	(void)s; /* the record may be newer than any baseline */
	return flush_errors_is_dead(flush_table_device(m));
}

/* Return the entry of the file system that has the mount with this ID, or NULL. */
static struct file_system *find_mount(const struct survey *s, uint64_t id)
{
	for (struct file_system *fs = s->systems; fs < s->systems + s->system_count; fs++)
		for (size_t i = 0; i < fs->mount_count; i++)
			if (fs->mounts[i].id == id)
				return fs;
	return NULL;
}

/* --- The work of a helper. */

/*
 * Record an error of a local file system for other flushes. fs may be NULL. Skip a disk that is
 * recorded as dead, because its errors would keep crashing the runs of users who cannot flush it.
 */
static void record_error(const struct file_system *fs)
{
	if (fs != NULL && flush_table_is_local(fs->mounts) &&
	    !flush_errors_is_dead(flush_table_device(fs->mounts)))
		flush_errors_add(flush_table_device(fs->mounts));
}

/* Record whether a local file system is dead, and return its outcome. fs may be NULL. */
static enum outcome record_outcome(const struct file_system *fs, enum outcome outcome)
{
	if (fs != NULL && flush_table_is_local(fs->mounts))
		flush_errors_set_dead(flush_table_device(fs->mounts), outcome == FAILING);
	return outcome;
}

/* Return whether a read-only file system confirms that it had no error. Not all can tell. */
static bool denies_error(const struct mountinfo *m, int fd)
{
	if (has_type(m, "btrfs"))
		return ioctl(fd, BTRFS_IOC_SYNC) == 0; /* fsync skips an unchanged directory */
	return has_type(m, "ext3 ext4 xfs zfs") && fd_sync(fd) == 0;
}

/* Flush the file system of fd, and return the outcome. fs is its entry, or NULL. */
static enum outcome call_syncfs(struct file_system *fs, int fd)
{
	if (fs != NULL && fs->mounts->is_read_only)
		fs->is_cleanly_read_only = denies_error(fs->mounts, fd);
	if (syncfs(fd) == 0)
		return record_outcome(fs, FLUSHED);
	if (errno == ENOSYS || errno == EPERM) /* a sandbox may forbid the call */
		return INACCESSIBLE;
	record_error(fs); /* at once, because no other flush can see the error any more */
	if (syncfs(fd) < 0)
		return record_outcome(fs, FAILING);
	(void)record_outcome(fs, LOST_WRITE);
	record_error(fs); /* again, in case the disk was recorded as dead */
	return LOST_WRITE;
}

/*
 * Open the mount point of m for reading. Return the descriptor or a negative errno, which is
 * -ENOENT if another mount covers it, or if it is a special file.
 */
static int open_mount(struct file_system *fs, const struct mountinfo *m)
{
	char proc_path[sizeof("/proc/self/fd/") + NUM_TEXT_BYTES];
	struct buf path = BUF_INIT(PATH_MAX);
	uint64_t actual_id = m->id;
	struct statfs unused;
	struct stat st;
	int fd, r;

	mountinfo_add_path(m, &path);
	/* Use O_PATH to check the mount and the file's type before opening it for reading. */
	fd = buf_error(&path) < 0 ? -ENOENT : fd_open(path.data, O_PATH | O_NOFOLLOW, 0);
	buf_release(&path);
	if (fd < 0)
		return fd;
	(void)mount_point_id(fd, &actual_id); /* if a sandbox shows no ID, assume a match */
	(void)snprintf(proc_path, sizeof(proc_path), "/proc/self/fd/%d", fd);
	r = actual_id == m->id ? fd_stat(fd, &st) : -ENOENT;
	if (r == 0) {
		bool is_ordinary = S_ISDIR(st.st_mode) || S_ISREG(st.st_mode);

		r = is_ordinary ? fd_open(proc_path, O_RDONLY, 0) : -ENOENT;
	}
	/* The file system responds, but this user cannot read it, so only sync(2) can flush it. */
	if (r == -EACCES && fstatfs(fd, &unused) == 0)
		fs->is_unreadable = true;
	fd_release(fd);
	return r;
}

/* Change a pending outcome. The helper and its parent race to do so at the deadline. */
static bool set_outcome_if_pending(struct file_system *fs, enum outcome outcome)
{
	enum outcome pending = PENDING;

	return atomic_compare_exchange_strong(&fs->outcome, &pending, outcome);
}

/* Open any mount of a file system. Return the descriptor or a negative errno. */
static int open_system(const struct survey *s, struct file_system *fs)
{
	int fd = -ENOENT;

	/* A local file system gets no deadline, if a path to it crosses only local ones. */
	if (flush_table_is_local(fs->mounts)) {
		for (size_t i = 0; fd < 0 && i < fs->mount_count; i++)
			if (flush_table_has_local_path(&s->table, &fs->mounts[i]))
				fd = open_mount(fs, &fs->mounts[i]);
		fs->is_shut_down = fd == -EIO;
		if (fd >= 0 || fs->is_shut_down)
			return fd;
	}
	/* These opens may hang, so the parent kills this helper at the deadline. */
	fs->deadline_ms = clock_now_ms() + RESPONSE_MS;
	for (size_t i = 0; fd < 0 && i < fs->mount_count; i++)
		fd = open_mount(fs, &fs->mounts[i]);
	return fd;
}

/* A soft mount reports its dead server instead of waiting for it. */
static bool is_outage(int error)
{
	return error == EIO || error == ETIMEDOUT || error == EHOSTDOWN;
}

/*
 * Flush a file system, and record the outcome, unless the parent has already given up on this
 * helper. An entry without mounts stands for all file systems, and is flushed with sync(2).
 */
static void flush_system(const struct survey *s, struct file_system *fs)
{
	struct statfs unused;
	int fd;

	if (fs->mount_count == 0) {
		fs->deadline_ms = clock_now_ms() + SYNC_MS;
		sync();
		(void)set_outcome_if_pending(fs, FLUSHED);
		return;
	}
	fd = open_system(s, fs);
	if (fs->is_shut_down) {
		record_error(fs);
		fs->outcome = record_outcome(fs, FAILING);
		return;
	}
	if (fd == -EACCES && has_type(fs->mounts, "vfat"))
		(void)set_outcome_if_pending(fs, IGNORED); /* typically the EFI partition */
	else if (fd < 0)
		(void)set_outcome_if_pending(fs, is_outage(-fd) ? UNRESPONSIVE : INACCESSIBLE);
	else if (!flush_table_is_local(fs->mounts) && fstatfs(fd, &unused) < 0 && is_outage(errno))
		(void)set_outcome_if_pending(fs, UNRESPONSIVE); /* its server is down */
	else if (set_outcome_if_pending(fs, FLUSHING)) /* this lifts the deadline */
		fs->outcome = call_syncfs(fs, fd);
	fd_release(fd);
}

/* --- The supervision of the helpers. */

static void pause_for_child(void)
{
	sigset_t child;

	sigemptyset(&child);
	sigaddset(&child, SIGCHLD);
	(void)sigtimedwait(&child, NULL, &(struct timespec){ .tv_nsec = POLL_MS * 1000000L });
}

/* Return whether the helper has exited, or was late and has now been killed. */
static bool has_ended(struct survey *s, struct file_system *fs)
{
	if (waitpid(fs->helper, NULL, WNOHANG) != 0) {
		s->has_lost_helper |= fs->outcome == PENDING || fs->outcome == FLUSHING;
		return true;
	}
	if (clock_now_ms() < fs->deadline_ms || !set_outcome_if_pending(fs, UNRESPONSIVE))
		return false;
	(void)kill(fs->helper, SIGKILL);
	return true;
}

/* Wait until at most count_max helpers are running. */
static void await_helpers(struct survey *s, size_t count_max)
{
	while (s->running_count > count_max) {
		pause_for_child();
		for (size_t i = s->running_count; i-- > 0;)
			if (has_ended(s, s->running[i]))
				s->running[i] = s->running[--s->running_count];
	}
}

/* Wait for all helpers, and reap the killed ones, unless the kernel keeps them from exiting. */
static void finish_helpers(struct survey *s)
{
	uint64_t deadline_ms;
	pid_t pid;

	await_helpers(s, 0);
	deadline_ms = clock_now_ms() + REAP_MS;
	while ((pid = waitpid(-1, NULL, WNOHANG)) > 0 || (pid == 0 && clock_now_ms() < deadline_ms))
		if (pid == 0)
			pause_for_child();
}

/*
 * Start a helper process that flushes fs. If the limit on processes does not allow a single helper,
 * do its work in this process, without a deadline.
 */
static void start_helper(struct survey *s, struct file_system *fs)
{
	pid_t pid;

	await_helpers(s, HELPERS_MAX - 1);
	fs->deadline_ms = UINT64_MAX; /* the helper sets its own deadline */
	pid = fork();
	if (pid < 0) {
		finish_helpers(s); /* their exits may make room for another process */
		pid = fork();
	}
	if (pid == 0) {
		fd_close_others(NULL, 0);
		flush_system(s, fs);
		_exit(0);
	}
	fs->helper = pid;
	if (pid > 0)
		s->running[s->running_count++] = fs;
	else
		flush_system(s, fs);
}

/* --- The whole flush. */

/* A mount that this user cannot reach counts only if it is local: most others are containers. */
static bool is_skipped(const struct file_system *fs, enum outcome reason)
{
	return fs->outcome == reason &&
	       (reason != INACCESSIBLE || flush_table_is_local(fs->mounts) || fs->is_unreadable);
}

static size_t count_skipped(const struct survey *s, enum outcome reason)
{
	size_t count = 0;

	for (size_t i = 0; i < s->system_count; i++)
		count += is_skipped(&s->systems[i], reason);
	return count;
}

/* Append the first few file systems that were skipped for this reason to the warning. */
static void describe_skipped(const struct survey *s, enum outcome reason, struct buf *warning)
{
	static const char *const remarks[] = { [INACCESSIBLE] = " (inaccessible)",
					       [UNRESPONSIVE] = " (not responding)",
					       [FAILING] = " (write errors)",
					       [LOST_WRITE] = " (a write was lost)",
					       [DIED] = " (write errors)",
					       [FORCED_READ_ONLY] = " (it has become read-only)" };
	size_t count = 0;

	for (size_t i = 0; i < s->system_count; i++) {
		struct mountinfo m = s->systems[i].mounts[0];

		if (!is_skipped(&s->systems[i], reason))
			continue;
		count++;
		if (count > NAMES_MAX)
			continue;
		buf_add_str(warning, warning->size == 0 ? "cannot flush " : ", ");
		m.point.len = num_min(m.point.len, NAME_BYTES_MAX);
		mountinfo_add_path(&m, warning);
	}
	if (count > NAMES_MAX)
		buf_addf(warning, " and %zu more", count - NAMES_MAX);
	if (count > 0)
		buf_add_str(warning, remarks[reason]);
}

/*
 * Mark the inaccessible file systems that have been unmounted meanwhile as flushed. Such a file
 * system only seems to be covered by another mount, and needs no flush.
 */
static void forget_unmounted(struct survey *s)
{
	struct flush_table now;
	const bool has_table = flush_table_read(&now) == 0;

	for (size_t i = 0, at = 0; has_table && i < s->system_count; i++) {
		struct file_system *fs = &s->systems[i];
		const uint64_t device = flush_table_device(fs->mounts);

		/* Both lists are sorted by device, so `at` only needs to move forward. */
		while (at < now.count && flush_table_device(&now.mounts[at]) < device)
			at++;
		if (fs->outcome != INACCESSIBLE)
			continue;
		if (at == now.count || flush_table_device(&now.mounts[at]) != device)
			fs->outcome = FLUSHED;
	}
	flush_table_release(&now);
}

static void flush_pending(struct survey *s)
{
	for (size_t i = 0; i < s->system_count; i++)
		if (s->systems[i].outcome == PENDING)
			start_helper(s, &s->systems[i]);
	finish_helpers(s);
}

/* Flush the listed file systems. Return whether sync(2) has flushed the inaccessible ones. */
static bool flush_systems(struct survey *s)
{
	/* The spare entry after the list has no mounts, so its helper calls sync(2). */
	struct file_system *global_sync = &s->systems[s->system_count];

	flush_pending(s);
	if (count_skipped(s, INACCESSIBLE) > 0)
		forget_unmounted(s);
	/* Only sync(2) reaches an inaccessible file system, but it would hang on a dead one. */
	if (count_skipped(s, INACCESSIBLE) > 0 && count_skipped(s, UNRESPONSIVE) == 0) {
		start_helper(s, global_sync);
		finish_helpers(s);
	}
	return global_sync->outcome == FLUSHED;
}

/* --- The comparison with the baseline. */

/*
 * Return whether the kernel has made a file system read-only after an error. That leaves the option
 * "rw" on its mounts, whereas `mount -o remount,ro` also changes the mount that it names. That
 * mount may be in another namespace, so the file system's own answer takes precedence.
 */
static bool is_forced_read_only(const struct survey *s, const struct file_system *fs)
{
	bool has_writable_mount = false;

	if (!fs->mounts->is_read_only || fs->is_cleanly_read_only)
		return false;
	for (const struct mountinfo *m = fs->mounts; m < fs->mounts + fs->mount_count; m++) {
		if (!m->is_mount_read_only)
			has_writable_mount = true;
		else if (!flush_baseline_has_read_only_mount(s->baseline, flush_table_device(m),
							     m->id))
			return false;
	}
	return has_writable_mount;
}

static bool has_new_error(const struct flush_baseline_mount *before)
{
	return before->state == FLUSH_DISK_WRITABLE &&
	       flush_errors_count(before->device) > before->error_count;
}

/* Return the outcome of a local file system, in view of its state before the command. */
static enum outcome judge(const struct survey *s, const struct file_system *fs)
{
	const struct flush_baseline_mount *before =
		flush_baseline_find(s->baseline, flush_table_device(fs->mounts));

	if (before != NULL &&
	    (before->state == FLUSH_DISK_DEAD || before->state == FLUSH_DISK_RECORDED_DEAD))
		return fs->outcome;
	if (fs->outcome == FAILING || fs->mounts->is_shut_down)
		return DIED;
	if (is_forced_read_only(s, fs))
		return FORCED_READ_ONLY;
	return before != NULL && has_new_error(before) ? LOST_WRITE : fs->outcome;
}

/* Append the file systems that may have lost the command's writes to the report, which is empty. */
static void describe_losses(struct survey *s, struct buf *report)
{
	for (struct file_system *fs = s->systems; fs < s->systems + s->system_count; fs++)
		if (flush_table_is_local(fs->mounts))
			fs->outcome = judge(s, fs);
	describe_skipped(s, LOST_WRITE, report);
	describe_skipped(s, DIED, report);
	describe_skipped(s, FORCED_READ_ONLY, report);
	for (size_t i = 0; i < s->baseline->count && report->size == 0; i++) {
		const struct flush_baseline_mount *before = &s->baseline->mounts[i];
		const bool is_repeated = i > 0 && before[-1].device == before->device;

		if (!is_repeated && has_new_error(before))
			buf_add_str(report, "a disk lost a write before it was unmounted");
	}
}

/* --- The entry points. */

/* Read the table, and map the memory in which the helpers report. Always call close_survey. */
static bool open_survey(struct survey *s)
{
	void *memory;

	(void)sigaction(SIGCHLD, &(struct sigaction){ .sa_handler = SIG_DFL }, NULL);
	if (flush_table_read(&s->table) < 0)
		return false;
	s->systems_size =
		(s->table.count + 1) * sizeof(s->systems[0]); /* the last is for sync(2) */
	memory = mmap(NULL, s->systems_size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1,
		      0);
	s->systems = memory == MAP_FAILED ? NULL : memory;
	return s->systems != NULL;
}

static void close_survey(struct survey *s)
{
	if (s->systems != NULL)
		(void)munmap(s->systems, s->systems_size);
	flush_table_release(&s->table);
}

/* Flush the root without a helper. After chroot(2), the table may lack its mount. */
static enum outcome flush_root(const struct survey *s)
{
	const int fd = fd_open("/", O_RDONLY, 0);
	uint64_t id = UINT64_MAX;
	struct file_system *fs;
	enum outcome outcome;

	if (fd < 0)
		return INACCESSIBLE;
	(void)mount_point_id(fd, &id); /* at worst, the root is flushed twice */
	fs = s->systems == NULL ? NULL : find_mount(s, id);
	outcome = call_syncfs(fs, fd);
	if (fs != NULL)
		fs->outcome = outcome;
	fd_release(fd);
	return outcome;
}

bool flush_mounts(const struct flush_baseline *baseline, struct buf *report)
{
	struct survey s = { .baseline = baseline };
	const bool has_table = open_survey(&s);
	enum outcome root_outcome;
	bool has_lost_write = false;

	if (has_table)
		list_systems(&s, may_have_writes);
	root_outcome = flush_root(&s);
	if (!has_table || root_outcome == INACCESSIBLE) {
		sync();
	} else {
		const bool has_synced_all = flush_systems(&s);

		describe_losses(&s, report);
		has_lost_write = report->size > 0;
		describe_skipped(&s, FAILING, report);
		describe_skipped(&s, UNRESPONSIVE, report);
		if (!has_synced_all)
			describe_skipped(&s, INACCESSIBLE, report);
	}
	close_survey(&s);
	return !s.has_lost_helper && !has_lost_write && root_outcome != LOST_WRITE;
}

void flush_mounts_retry_dead(void)
{
	struct survey s = {};

	if (open_survey(&s)) {
		list_systems(&s, is_recorded_dead);
		flush_pending(&s);
	}
	close_survey(&s);
}
