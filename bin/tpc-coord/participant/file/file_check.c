/*
 * Checks, while a file: participant prepares, for conditions that would keep the commit from
 * replacing or deleting a file.
 *
 * The conditions are those that rename(2) lists under EPERM, EBUSY, EISDIR and EROFS.
 */
#include "bin/tpc-coord/participant/file/file_check.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "codec/hash/xxh.h"
#include "os/fd.h"
#include "os/fs/mount_point.h"

#include "base/banned.h"

static int check_attributes(const struct statx *st, const char *what, struct err *err)
{
	if ((st->stx_attributes & STATX_ATTR_IMMUTABLE) != 0)
		return err_set(err, -EPERM, "the %s is immutable (chattr +i)", what);
	if ((st->stx_attributes & STATX_ATTR_APPEND) != 0)
		return err_set(err, -EPERM, "the %s is append-only (chattr +a)", what);
	return 0;
}

int file_check_directory(int dir_fd, struct err *err)
{
	struct statvfs fs;
	struct statx st;

	if (statx(dir_fd, "", AT_EMPTY_PATH, STATX_TYPE, &st) < 0)
		return errno == EPERM
			       ? err_set(err, -EPERM, "a sandbox forbids the system call statx")
			       : err_set_errno(err, -errno);
	if (fstatvfs(dir_fd, &fs) == 0 && (fs.f_flag & ST_RDONLY) != 0)
		return err_set_errno(err, -EROFS);
	if (mount_point_is_smb(dir_fd))
		return err_set_errno(err, -EREMOTE);
	return check_attributes(&st, "directory", err);
}

/* CAP_FOWNER overrides the sticky bit. A service may run as root without it. */
static bool overrides_sticky_bit(void)
{
	struct __user_cap_header_struct header = { .version = _LINUX_CAPABILITY_VERSION_3 };
	struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = { { 0 } };

	return syscall(SYS_capget, &header, sets) == 0 &&
	       (sets[0].effective & (1U << CAP_FOWNER)) != 0;
}

int file_check_target(int dir_fd, const char *name, struct err *err)
{
	struct statx st;
	struct stat dir;
	int r;

	if (statx(dir_fd, name, AT_SYMLINK_NOFOLLOW, STATX_TYPE | STATX_UID, &st) < 0)
		return err_set_errno(err, -errno);
	if (S_ISDIR(st.stx_mode))
		return err_set(err, -EISDIR, "is a directory");
	if (mount_point_is_at(dir_fd, name))
		return err_set(err, -EPERM, "the file is a mount point");
	r = fd_stat(dir_fd, &dir);
	if (r < 0)
		return err_set_errno(err, r);
	/* In a sticky directory, only the owner of the directory or of the file may remove it. */
	if ((dir.st_mode & S_ISVTX) != 0 && dir.st_uid != geteuid() && st.stx_uid != geteuid() &&
	    !overrides_sticky_bit())
		return err_set(err, -EPERM,
			       "the file belongs to another user (uid %u) in a sticky directory",
			       st.stx_uid);
	return check_attributes(&st, "file", err);
}

int file_check_missing(const struct file_change *c, struct err *err)
{
	if (c->is_missing_ok)
		return 0;
	return err_hint(err, err_set_errno(err, -ENOENT),
			"if the file may already be gone, add missing=ok to its delete line");
}

/* Inode numbers are reused, so include the time of creation if the file system records it. */
int file_check_identity(int dir_fd, const char *name, uint64_t *identity_out)
{
	struct statx st;
	uint64_t born_ns = 0;

	if (statx(dir_fd, name, AT_SYMLINK_NOFOLLOW, STATX_INO | STATX_BTIME, &st) < 0)
		return -errno;
	if ((st.stx_mask & STATX_BTIME) != 0)
		born_ns = (uint64_t)st.stx_btime.tv_sec * 1000000000 + st.stx_btime.tv_nsec;
	*identity_out = st.stx_ino ^ xxh64(SPAN_LITERAL(""), born_ns);
	return 0;
}
