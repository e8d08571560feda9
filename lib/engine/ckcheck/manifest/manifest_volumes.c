/*
 * Each line records a 32-bit hash of its file's volume, and its verification counts only while the
 * file is on that volume.
 */
#include "engine/ckcheck/manifest/manifest_volumes.h"

#include <fcntl.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>

#include "base/mem.h"
#include "base/path.h"
#include "codec/hash/xxh.h"
#include "os/compat/magic.h"
#include "os/compat/xfs.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	VOLUME_UNKNOWN,
	VOLUME_OF_STATE /* needs no identity, because it cannot be replaced without the state */
};

/* The volume of the file that was examined last. */
struct cursor {
	dev_t home; /* the device that holds the state */
	const char *name; /* NULL before the first file */
	dev_t device;
	uint32_t volume;
};

/* Hash the UUID of an XFS volume, or return 0 unless `fd` is open on that device. Close `fd`. */
static uint64_t identify_xfs(int fd, dev_t device)
{
	struct xfs_geometry geometry;
	struct stat st;
	const bool is_known = fd >= 0 && fstat(fd, &st) == 0 && st.st_dev == device &&
			      ioctl(fd, XFS_GET_GEOMETRY, &geometry) == 0;

	(void)fd_close(fd); /* read-only descriptor */
	return is_known ? xxh3(span_of(geometry.uuid, sizeof(geometry.uuid)), 0) : 0;
}

/* Hash the identity of a file's volume, or return 0. Most types derive f_fsid from the device. */
static uint64_t identify(const struct subtree *tree, const char *name, dev_t device)
{
	const int fd = subtree_open(tree, name, O_PATH);
	struct statfs fs;
	const uint32_t type = fd >= 0 && fstatfs(fd, &fs) == 0 ? (uint32_t)fs.f_type : 0;
	char *directory;
	uint64_t hash;

	(void)fd_close(fd); /* O_PATH descriptor */
	/* On Btrfs, the second half of f_fsid differs between snapshots of the same data. */
	if (type == EXT4_SUPER_MAGIC || type == BTRFS_SUPER_MAGIC || type == ZFS_SUPER_MAGIC)
		return xxh3(span_of(&fs.f_fsid, sizeof(fs.f_fsid) / 2), 0);
	if (type != XFS_SUPER_MAGIC)
		return state_tree_volume(device);
	/* The file may be unreadable, and its directory on another disk if it is a link. */
	directory = path_dir(name);
	hash = identify_xfs(subtree_open(tree, directory, O_RDONLY | O_DIRECTORY), device);
	mem_free(directory);
	return hash != 0 ? hash : identify_xfs(subtree_open_regular(tree, name, NULL), device);
}

/* Move to a line. Return false if it lists no file, or its volume cannot be examined. */
static bool move_to(struct cursor *c, const struct manifest_edit *l, size_t index)
{
	const char *name = l->items[index].name;
	struct stat st;

	if (name == NULL || l->items[index].is_symlink)
		return false;
	if (c->name != NULL && !l->history.follows_links &&
	    span_equal(path_prefix(name), path_prefix(c->name)))
		return true;
	/* The directory itself might be an empty mount point. */
	if (subtree_stat(&l->tree, name, &st) < 0)
		return false;
	if (c->name == NULL || c->device != st.st_dev) {
		c->device = st.st_dev;
		c->volume = st.st_dev == c->home ? VOLUME_OF_STATE
						 : (uint32_t)identify(&l->tree, name, st.st_dev);
	}
	c->name = name;
	return true;
}

static dev_t device_of_state(const struct manifest_edit *l)
{
	char *directory = path_dir(l->state);
	struct stat st;
	const dev_t device = subtree_stat(&subtree_own, directory, &st) == 0 ? st.st_dev : 0;

	mem_free(directory);
	return device;
}

/* After a disk has been replaced, the files that are absent may yet be copied to the new one. */
static void forget_absent(struct manifest_edit *l, struct cursor *c)
{
	for (size_t i = 0; i < l->count; i++)
		if (!l->items[i].is_symlink && !move_to(c, l, i))
			l->items[i].verified_s = 0;
}

void manifest_volumes_check(struct manifest_edit *l)
{
	struct cursor c = { .home = device_of_state(l) };
	bool is_replaced = false;

	for (size_t i = 0; i < l->count; i++) {
		struct manifest_edit_line *line = &l->items[i];

		if (!move_to(&c, l, i))
			continue;
		/* A file system without a block device, such as SMB, has the major number 0. */
		if (c.volume == VOLUME_UNKNOWN && major(c.device) != 0)
			l->on_unidentified_disk = c.name;
		if (line->volume == c.volume)
			continue;
		is_replaced |= line->volume != VOLUME_UNKNOWN;
		if (line->verified_s != 0 && !line->is_verified_now) {
			l->is_copied_state |= line->volume != VOLUME_UNKNOWN;
			line->verified_s = 0;
		}
		line->volume = c.volume;
		l->is_cache_changed = true;
	}
	if (is_replaced)
		forget_absent(l, &c);
}
