/*
 * A lease for reading is given only while nobody has the file open for writing, and one for writing
 * only while nobody else has it open at all.
 */
#include "writers.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <signal.h>
#include <sys/vfs.h>

#include "base/fd.h"

#include "base/banned.h"

enum {
	ZFS_MAGIC = 0x2fc12fc1
};

/* NFS and SMB refuse a lease also where the server has given them none. */
static bool is_local(int fd)
{
	static const uint32_t local[] = { EXT4_SUPER_MAGIC, XFS_SUPER_MAGIC,      BTRFS_SUPER_MAGIC,
					  ZFS_MAGIC,        F2FS_SUPER_MAGIC,     MSDOS_SUPER_MAGIC,
					  TMPFS_MAGIC,      OVERLAYFS_SUPER_MAGIC };
	struct statfs fs;
	bool is_there = false;

	if (fstatfs(fd, &fs) < 0)
		return false;
	for (size_t i = 0; i < sizeof(local) / sizeof(local[0]); i++)
		is_there |= (uint32_t)fs.f_type == local[i];
	return is_there;
}

/* Who breaks a lease sends a signal: SIGIO would end the process, and SIGURG does nothing. */
static int get_lease(int fd, int kind)
{
	if (!is_local(fd))
		return -EOPNOTSUPP;
	return fcntl(fd, F_SETSIG, SIGURG) < 0 || fcntl(fd, F_SETLEASE, kind) < 0 ? -errno : 0;
}

static int refuse(struct err *err)
{
	return err_set(err, -EBUSY,
		       "another program has it open for writing: stop that, and repair again");
}

int writers_refuse(const char *path, struct err *err)
{
	int fd = fd_open(path, O_RDONLY | O_NOCTTY | O_NONBLOCK, 0);
	int r = fd < 0 ? fd : get_lease(fd, F_RDLCK);

	(void)fd_close(fd); /* it was not even read */
	return r == -EAGAIN ? refuse(err) : 0;
}

bool writers_hold_off(int fd)
{
	return get_lease(fd, F_WRLCK) == 0;
}

int writers_refuse_waiting(int fd, struct err *err)
{
	return fcntl(fd, F_GETLEASE) == F_UNLCK ? refuse(err) : 0;
}
