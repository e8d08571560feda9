/*
 * Syncs a batch of new, unnamed files, and then links them under their final names.
 *
 * For a large batch, one syncfs(2) replaces an fsync(2) of every file. Small batches use fsync,
 * because syncfs also waits for the writes of other processes. syncfs is used only on file systems
 * where it is known to reach the disk: FUSE, for example, does not pass it on to the server.
 */
#include "bin/ckcheck/repair/file_batch.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/mem.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	SYNCFS_FILES_MIN = 32,
	FILES_MAX = 2000,
	LIMIT_PER_FILE =
		8 /* a file holds two descriptors, and a batch uses a quarter of the limit */
};

size_t file_batch_reserve(void)
{
	struct rlimit limit;
	size_t count = FILES_MAX;

	fd_raise_limit();
	if (getrlimit(RLIMIT_NOFILE, &limit) < 0 || limit.rlim_cur < 64)
		return 1;
	if (limit.rlim_cur / LIMIT_PER_FILE < count)
		count = (size_t)(limit.rlim_cur / LIMIT_PER_FILE);
	/* Grow the descriptor table at once, because each step pauses a process with threads. */
	fd_release(fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, (int)(2 * count)));
	return count;
}

bool file_batch_accepts(const struct file_replace *file)
{
	return file->temp == NULL;
}

int file_batch_open_beside(struct file_replace *f, const struct file_replace *sibling,
			   const char *name, struct err *err)
{
	*f = (struct file_replace){ .name = mem_copy(name, strlen(name)) };
	f->dir_fd = fcntl(sibling->dir_fd, F_DUPFD_CLOEXEC, 0);
	f->fd = f->dir_fd < 0 ? -errno : fd_open_at(f->dir_fd, ".", O_TMPFILE | O_RDWR, 0600);
	return f->fd < 0 ? err_set_errno(err, f->fd) : 0;
}

bool file_batch_prefers_syncfs(int fd, size_t count)
{
	struct statfs fs;

	return count >= SYNCFS_FILES_MIN && fstatfs(fd, &fs) == 0 &&
	       (fs.f_type == EXT4_SUPER_MAGIC || fs.f_type == XFS_SUPER_MAGIC ||
		(uint32_t)fs.f_type == BTRFS_SUPER_MAGIC);
}

/* The fsync reports a failed journal, which the syncfs of older kernels does not. */
int file_batch_syncfs(int fd)
{
	return syncfs(fd) < 0 ? -errno : fd_sync(fd);
}

static int link_file(const struct file_replace *f)
{
	char proc[64];

	(void)snprintf(proc, sizeof(proc), "/proc/self/fd/%d", f->fd); /* always fits */
	return linkat(AT_FDCWD, proc, f->dir_fd, f->name, AT_SYMLINK_FOLLOW) < 0 ? -errno : 0;
}

void file_batch_commit(struct file_batch_item *items, size_t count)
{
	const bool uses_syncfs = count > 0 && file_batch_prefers_syncfs(items[0].file->fd, count);
	int r = uses_syncfs ? file_batch_syncfs(items[0].file->fd) : 0;

	/* Make the data durable, or collect the errors of the syncfs that has done so. */
	for (size_t i = 0; i < count; i++) {
		const int fd = items[i].file->fd;

		/* Before Linux 5.8, syncfs does not report a failed write, so ask each file. */
		if (r < 0)
			items[i].error = r;
		else if (uses_syncfs)
			items[i].error = fd_write_out(fd, 0, 0); /* all of it, to get its error */
		else
			items[i].error = fd_sync(fd);
	}
	/* Give the files their names. */
	for (size_t i = 0; i < count; i++)
		if (items[i].error == 0)
			items[i].error = link_file(items[i].file);
	/* Make the names durable. */
	if (uses_syncfs && r == 0)
		r = file_batch_syncfs(items[0].file->dir_fd);
	for (size_t i = 0; i < count; i++)
		if (items[i].error == 0)
			items[i].error = uses_syncfs ? r : fd_sync(items[i].file->dir_fd);
}
