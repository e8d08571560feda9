/*
 * Supplies the facts about files, file systems and the clock that a comparison of stamps needs.
 */
#include "bin/ckcheck/state/stamp.h"

#include <fcntl.h>
#include <sys/vfs.h>

#include "base/array.h"
#include "os/clock.h"
#include "os/compat/magic.h"
#include "os/fd.h"

#include "base/banned.h"

static constexpr uint64_t ns = 1000000000;

struct stamp stamp_of(const struct stat *st)
{
	return (struct stamp){
		.size = (uint64_t)st->st_size,
		.mtime_ns = (uint64_t)st->st_mtim.tv_sec * ns + (uint64_t)st->st_mtim.tv_nsec,
		.ctime_ns = (uint64_t)st->st_ctim.tv_sec * ns + (uint64_t)st->st_ctim.tv_nsec,
		.inode = st->st_ino,
	};
}

bool stamp_is_dependable(const struct subtree *tree, const char *path)
{
	static const uint32_t types[] = {
		EXT4_SUPER_MAGIC, XFS_SUPER_MAGIC, BTRFS_SUPER_MAGIC,
		F2FS_SUPER_MAGIC, TMPFS_MAGIC,     OVERLAYFS_SUPER_MAGIC,
		NFS_SUPER_MAGIC,  ZFS_SUPER_MAGIC, 0xca451a4e /* bcachefs */
	};
	const int fd = subtree_open(tree, path, O_PATH);
	struct statfs fs;
	const bool is_known = fd >= 0 && fstatfs(fd, &fs) == 0;

	fd_release(fd);
	for (size_t i = 0; i < ARRAY_COUNT(types) && is_known; i++)
		if ((uint32_t)fs.f_type == types[i])
			return true;
	return false;
}

enum stamp_age stamp_age(const struct stamp *now, const struct stamp *then)
{
	return stamp_age_at(now, then, clock_wall_ms());
}

enum change_kind stamp_judge(const struct subtree *tree, const char *path, const struct stamp *now,
			     const struct stamp *then)
{
	const struct change_facts facts = { .path = path,
					    .wall_ms = clock_wall_ms(),
					    .is_dependable = stamp_equal(now, then) &&
							     stamp_is_dependable(tree, path) };

	return change_judge(&facts, now, then);
}
