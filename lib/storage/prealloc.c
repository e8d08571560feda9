/*
 * Reserves disk blocks beyond the end of a file, so that the file can still grow when the disk is
 * full.
 *
 * The spare blocks are reserved by fallocate with FALLOC_FL_KEEP_SIZE, which changes neither the
 * size nor the contents of the file.
 */
#include "storage/prealloc.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "base/mem.h"
#include "base/path.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	BLOCK_BYTES = 512, /* unit of st_blocks on every file system */
	COPIES = 2 /* SQLite writes data to its WAL and then to the database */
};

bool prealloc_is_full(const char *path, uint64_t bytes)
{
	struct statvfs fs;
	char *directory;
	int fd, r;

	if (statvfs(path, &fs) < 0 || fs.f_blocks == 0)
		return false; /* the disk does not tell, as with ramfs */
	if ((uint64_t)fs.f_bavail * fs.f_frsize >= bytes)
		return false;
	if ((uint64_t)fs.f_bfree * fs.f_frsize < bytes)
		return true;
	/* The rest is reserved, usually for root. Only a trial shows whether it may be used. */
	directory = path_dir(path);
	r = fd = fd_open(directory, O_TMPFILE | O_WRONLY, 0600);
	if (fd >= 0)
		r = fallocate(fd, 0, 0, (off_t)bytes) < 0 ? -errno : 0;
	fd_release(fd); /* this frees the blocks again */
	mem_free(directory);
	return r == -ENOSPC || r == -EDQUOT;
}

uint64_t prealloc_allocated_bytes(const char *path)
{
	struct stat st;

	return stat(path, &st) < 0 ? 0 : (uint64_t)st.st_blocks * BLOCK_BYTES;
}

uint64_t prealloc_hole_bytes(const char *path)
{
	struct stat st;

	if (stat(path, &st) < 0 || st.st_size <= st.st_blocks * BLOCK_BYTES)
		return 0;
	return (uint64_t)(st.st_size - st.st_blocks * BLOCK_BYTES);
}

int prealloc_reserve(const char *path, uint64_t bytes, struct err *err)
{
	struct stat st;
	int fd, r = 0;

	/*
	 * Refuse a large write unless the disk has room for it, in both the WAL and the database,
	 * in addition to the spare blocks.
	 */
	if (bytes > PREALLOC_SMALL_WRITE_BYTES &&
	    prealloc_is_full(path, COPIES * bytes + PREALLOC_SPARE_BYTES))
		return err_set_errno(err, -ENOSPC);
	if (stat(path, &st) < 0)
		return 0;
	if ((uint64_t)st.st_blocks * BLOCK_BYTES >= (uint64_t)st.st_size + PREALLOC_SPARE_BYTES)
		return 0; /* the spare blocks are still there */
	fd = fd_open(path, O_WRONLY, 0);
	if (fd < 0)
		return 0; /* the write itself will report the error */
	/* Only a lack of space is an error. The file system may not support reservations. */
	if (fallocate(fd, FALLOC_FL_KEEP_SIZE, st.st_size, PREALLOC_SPARE_BYTES) < 0 &&
	    (errno == ENOSPC || errno == EDQUOT))
		r = err_set_errno(err, -ENOSPC);
	fd_release(fd);
	return r;
}
