/*
 * Distinguishes a database file or a directory from a copy of it.
 *
 * An identity has the form INODE:BIRTH. The birth time, in nanoseconds, is needed because inode
 * numbers are reused, and repeat on other file systems. It is 0 if it is unknown. The device number
 * is left out, because a reboot can change it.
 */
#include "bin/tpc-coord/participant/identity.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include "base/array.h"
#include "base/num.h"
#include "os/compat/magic.h"
#include "os/fd.h"

#include "base/banned.h"

/*
 * FAT and exFAT make up inode numbers at each mount, and overlay, FUSE and network file systems may
 * do so too.
 */
static bool has_stable_identity(int fd)
{
	static const uint32_t stable[] = { EXT4_SUPER_MAGIC, XFS_SUPER_MAGIC,  BTRFS_SUPER_MAGIC,
					   ZFS_SUPER_MAGIC,  F2FS_SUPER_MAGIC, TMPFS_MAGIC };
	struct statfs fs;

	if (fstatfs(fd, &fs) < 0)
		return false;
	for (size_t i = 0; i < ARRAY_COUNT(stable); i++)
		if ((uint32_t)fs.f_type == stable[i])
			return true;
	return false;
}

static uint64_t birth_ns(int fd)
{
	struct statx st;

	if (statx(fd, "", AT_EMPTY_PATH, STATX_BTIME, &st) < 0 || (st.stx_mask & STATX_BTIME) == 0)
		return 0;
	return (uint64_t)st.stx_btime.tv_sec * 1000000000 + st.stx_btime.tv_nsec;
}

void identity_format(int fd, char text[static IDENTITY_BYTES])
{
	struct stat st;

	text[0] = '\0';
	if (has_stable_identity(fd) && fd_stat(fd, &st) == 0)
		(void)snprintf(text, IDENTITY_BYTES, "%" PRIu64 ":%" PRIu64, (uint64_t)st.st_ino,
			       birth_ns(fd));
}

bool identity_matches(int fd, struct span recorded)
{
	uint64_t inode, recorded_ns, current_ns;
	struct span inode_text;
	struct stat st;

	if (recorded.len == 0)
		return true;
	if (!span_cut(&recorded, ':', &inode_text) ||
	    num_parse(inode_text, 0, UINT64_MAX, &inode) < 0 ||
	    num_parse(recorded, 0, UINT64_MAX, &recorded_ns) < 0)
		return false;
	if (fd_stat(fd, &st) < 0 || st.st_ino != inode)
		return false;
	/* Another kernel or sandbox may reveal or hide the birth time of the same file. */
	current_ns = birth_ns(fd);
	return recorded_ns == 0 || current_ns == 0 || current_ns == recorded_ns;
}
