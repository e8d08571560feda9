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
#include "collections/map.h"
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
	struct map seen; /* the set of all volumes so far */
};

/* Open a file's directory for reading or, if that fails or is on another device, the file. */
static int open_on_device(const struct subtree *tree, const char *name, dev_t device)
{
	char *directory = path_dir(name);
	const int fd = subtree_open(tree, directory, O_RDONLY | O_DIRECTORY);
	struct stat st;

	mem_free(directory);
	if (fd >= 0 && fstat(fd, &st) == 0 && st.st_dev == device)
		return fd;
	(void)fd_close(fd); /* read-only descriptor */
	return subtree_open_regular(tree, name, NULL);
}

static int64_t identify_xfs(const struct subtree *tree, const char *name, dev_t device)
{
	const int fd = open_on_device(tree, name, device);
	struct xfs_geometry geometry = { .uuid = { 0 } };
	bool has_uuid;

	if (fd < 0)
		return fd;
	has_uuid = ioctl(fd, XFS_GET_GEOMETRY, &geometry) == 0;
	(void)fd_close(fd); /* read-only descriptor */
	return (uint32_t)(has_uuid ? xxh3(span_of(geometry.uuid, sizeof(geometry.uuid)), 0)
				   : state_tree_volume(device));
}

static dev_t device_of(const char *directory)
{
	struct stat st;

	return subtree_stat(&subtree_own, directory, &st) == 0 ? st.st_dev : 0;
}

/* Return a file's volume, which may be VOLUME_UNKNOWN, or -errno if the file cannot be opened. */
static int64_t identify(const struct subtree *tree, const char *name, dev_t device)
{
	const int fd = subtree_open(tree, name, O_PATH);
	struct statfs fs;
	uint32_t type;

	if (fd < 0)
		return fd;
	type = fstatfs(fd, &fs) == 0 ? (uint32_t)fs.f_type : 0;
	(void)fd_close(fd); /* O_PATH descriptor */
	/*
	 * The second half of f_fsid names the subvolume. For that of the tree, state_tree.h does so
	 * too, and it recognizes a new snapshot of the same data.
	 */
	if (type == BTRFS_SUPER_MAGIC && name[0] != '/' && device == device_of("."))
		return (uint32_t)xxh3(span_of(&fs.f_fsid, sizeof(fs.f_fsid) / 2), 0);
	/* Most other types derive f_fsid from the device number. */
	if (type == EXT4_SUPER_MAGIC || type == BTRFS_SUPER_MAGIC || type == ZFS_SUPER_MAGIC)
		return (uint32_t)xxh3(span_of(&fs.f_fsid, sizeof(fs.f_fsid)), 0);
	if (type == XFS_SUPER_MAGIC)
		return identify_xfs(tree, name, device);
	return (uint32_t)state_tree_volume(device);
}

/* Move to a listed file. Return false if its volume cannot be examined. */
static bool move_to(struct cursor *c, const struct manifest_edit *l, const char *name)
{
	struct stat st;

	if (c->name != NULL && !l->history.follows_links &&
	    span_equal(path_prefix(name), path_prefix(c->name)))
		return true;
	/* The directory itself might be an empty mount point. */
	if (subtree_stat(&l->tree, name, &st) < 0)
		return false;
	if (c->name == NULL || c->device != st.st_dev) {
		const int64_t volume = st.st_dev == c->home ? VOLUME_OF_STATE
							    : identify(&l->tree, name, st.st_dev);

		if (volume < 0)
			return false;
		c->device = st.st_dev;
		c->volume = (uint32_t)volume;
		(void)map_add(&c->seen, span_of(&c->volume, sizeof(c->volume)), 0); /* may exist */
	}
	c->name = name;
	return true;
}

static dev_t device_of_state(const struct manifest_edit *l)
{
	char *directory = path_dir(l->state);
	const dev_t device = device_of(directory);

	mem_free(directory);
	return device;
}

static bool is_on_absent_volume(const struct cursor *c, const struct manifest_edit_line *line)
{
	return line->verified_s != 0 && line->volume > VOLUME_OF_STATE &&
	       map_find(&c->seen, span_of(&line->volume, sizeof(line->volume))) == NULL;
}

void manifest_volumes_check(struct manifest_edit *l)
{
	struct cursor c = { .home = device_of_state(l) };

	map_init(&c.seen, 0);
	for (size_t i = 0; i < l->count; i++) {
		struct manifest_edit_line *line = &l->items[i];

		if (line->name == NULL || line->is_symlink || !move_to(&c, l, line->name))
			continue;
		/* A file system without a block device, such as SMB, has the major number 0. */
		if (c.volume == VOLUME_UNKNOWN && major(c.device) != 0)
			l->on_unidentified_disk = c.name;
		if (line->volume == c.volume)
			continue;
		if (line->verified_s != 0 && !line->is_verified_now) {
			line->verified_s = 0;
			l->is_copied_state = true;
		}
		line->volume = c.volume;
		l->is_cache_changed = true;
	}
	for (size_t i = 0; i < l->count; i++)
		l->has_absent_disk |= is_on_absent_volume(&c, &l->items[i]);
	map_release(&c.seen);
}
