/*
 * Determines whether a directory entry is a mount point, and whether a mount is local.
 *
 * statx reports mount points since Linux 5.8, unless a sandbox forbids it. Otherwise the mount IDs
 * of the entry and its directory are compared, or as a last resort their devices.
 */
#include "os/fs/mount_point.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include "base/array.h"
#include "base/limit.h"
#include "base/num.h"
#include "os/compat/magic.h"
#include "os/fd.h"
#include "os/fs/file.h"

#include "base/banned.h"

bool mount_point_id(int fd, uint64_t *id_out)
{
	struct buf info = BUF_INIT(LIMIT_LOG_LINE_BYTES);
	char path[sizeof("/proc/self/fdinfo/") + NUM_TEXT_BYTES];
	struct span rest, line, word;
	bool is_known = false;

	(void)snprintf(path, sizeof(path), "/proc/self/fdinfo/%d", fd);
	rest = file_read(path, &info, NULL) == 0 ? buf_span(&info) : SPAN_LITERAL("");
	while (!is_known && rest.len > 0 && span_cut(&rest, '\n', &line))
		is_known = span_word(&line, &word) && span_equal(word, SPAN_LITERAL("mnt_id:")) &&
			   num_parse(span_trim(line), 0, UINT64_MAX, id_out) == 0;
	buf_release(&info);
	return is_known;
}

static uint64_t id_or_device(int fd)
{
	struct stat st;
	uint64_t id;

	if (mount_point_id(fd, &id))
		return id;
	return fd_stat(fd, &st) == 0 ? st.st_dev : 0;
}

bool mount_point_is_at(int dir_fd, const char *name)
{
	struct statx st;
	bool is_mounted;
	int fd;

	if (statx(dir_fd, name, AT_SYMLINK_NOFOLLOW, 0, &st) == 0 &&
	    (st.stx_attributes_mask & STATX_ATTR_MOUNT_ROOT) != 0)
		return (st.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
	fd = fd_open_at(dir_fd, name, O_PATH | O_NOFOLLOW, 0);
	is_mounted = fd >= 0 && id_or_device(fd) != id_or_device(dir_fd);
	fd_release(fd);
	return is_mounted;
}

bool mount_point_is_local(int fd)
{
	static const uint32_t local[] = { EXT4_SUPER_MAGIC, XFS_SUPER_MAGIC,      BTRFS_SUPER_MAGIC,
					  ZFS_SUPER_MAGIC,  F2FS_SUPER_MAGIC,     MSDOS_SUPER_MAGIC,
					  TMPFS_MAGIC,      OVERLAYFS_SUPER_MAGIC };
	struct statfs fs;

	if (fstatfs(fd, &fs) < 0)
		return false;
	for (size_t i = 0; i < ARRAY_COUNT(local); i++)
		if ((uint32_t)fs.f_type == local[i])
			return true;
	return false;
}

bool mount_point_is_smb(int fd)
{
	struct statfs fs;

	return fstatfs(fd, &fs) == 0 &&
	       ((uint32_t)fs.f_type == CIFS_SUPER_MAGIC || (uint32_t)fs.f_type == SMB2_SUPER_MAGIC);
}
