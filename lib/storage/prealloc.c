/*
 * fallocate beyond the end of a file changes neither its size nor its content. A small write may
 * use up some of the spare blocks; the next call reserves others. A large write must not even
 * begin: on a full disk its first part would use them all.
 */
#include "storage/prealloc.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "os/fd.h"

#include "base/banned.h"

enum {
	SPARE_BYTES = 256 << 10, /* for two hundred small transactions */
	BLOCK_BYTES = 512, /* of st_blocks, whatever the file system has */
	COPIES = 2 /* one in the log of SQLite, one in its file */
};

static bool has_free(const char *path, uint64_t bytes)
{
	struct statvfs fs;

	return statvfs(path, &fs) < 0 || (uint64_t)fs.f_bavail * fs.f_frsize >= bytes;
}

int prealloc_reserve(const char *path, uint64_t bytes, struct err *err)
{
	struct stat st;
	int fd, r = 0;

	if (bytes > SPARE_BYTES / 2 && !has_free(path, COPIES * bytes + SPARE_BYTES))
		return err_set_errno(err, -ENOSPC);
	if (stat(path, &st) < 0 ||
	    (uint64_t)st.st_blocks * BLOCK_BYTES >= (uint64_t)st.st_size + SPARE_BYTES)
		return 0;
	fd = fd_open(path, O_WRONLY, 0);
	if (fd < 0)
		return 0; /* who may not write hears it elsewhere */
	if (fallocate(fd, FALLOC_FL_KEEP_SIZE, st.st_size, SPARE_BYTES) < 0 &&
	    (errno == ENOSPC || errno == EDQUOT))
		r = err_set_errno(err, -ENOSPC);
	(void)fd_close(fd); /* it has written nothing */
	return r;
}
