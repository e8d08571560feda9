/*
 * The header of a state has a fixed size, so it records the volumes in a Bloom filter of 64 bits.
 * With one recorded volume, the chance of mistaking another for it is less than one in a million.
 * A volume that is merely not mounted stays in the filter until a new one appears.
 */
#include "engine/ckcheck/manifest/manifest_volumes.h"

#include <fcntl.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>

#include "base/mem.h"
#include "base/path.h"
#include "codec/hash/xxh.h"
#include "os/compat/magic.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	HOME_BIT = 1,
	OTHER_BITS = 63,
	BITS_PER_VOLUME = 8
};

/* The volume of the file that was examined last. */
struct cursor {
	dev_t home; /* the device that holds the state */
	const char *name; /* NULL before the first file */
	dev_t device;
	uint64_t bits; /* its bits in the filter; 0 if its identity is unknown */
	bool is_unidentified; /* a disk with neither a serial number nor stable inodes */
};

static uint64_t filter_bits(uint64_t hash)
{
	uint64_t bits = 0;

	for (int i = 0; i < BITS_PER_VOLUME && hash != 0; i++, hash /= OTHER_BITS)
		bits |= (uint64_t)1 << (1 + hash % OTHER_BITS);
	return bits;
}

/* Hash the identity of a file's volume, or return 0. Most types derive f_fsid from the device. */
static uint64_t identify(const struct subtree *tree, const char *name, dev_t device)
{
	const int fd = subtree_open(tree, name, O_PATH);
	struct statfs fs;
	const uint32_t type = fd >= 0 && fstatfs(fd, &fs) == 0 ? (uint32_t)fs.f_type : 0;

	(void)fd_close(fd); /* O_PATH descriptor */
	if (type == EXT4_SUPER_MAGIC || type == BTRFS_SUPER_MAGIC || type == ZFS_SUPER_MAGIC)
		return xxh3(span_of(&fs.f_fsid, sizeof(fs.f_fsid)), 0);
	return state_tree_volume(device);
}

/* Move to a line. Return false if it lists no file, or its volume cannot be examined. */
static bool move_to(struct cursor *c, const struct manifest_edit *l, size_t index)
{
	const char *name = l->items[index].name;
	struct stat st;

	if (name == NULL || l->items[index].is_symlink)
		return false;
	if (c->name != NULL && span_equal(path_prefix(name), path_prefix(c->name)))
		return true;
	/* The directory itself might be an empty mount point. */
	if (subtree_stat(&l->tree, name, &st) < 0)
		return false;
	if (c->name == NULL || c->device != st.st_dev) {
		c->device = st.st_dev;
		/* The disk that holds the state cannot be replaced without it. */
		c->bits = st.st_dev == c->home ? HOME_BIT
					       : filter_bits(identify(&l->tree, name, st.st_dev));
		/* A file system without a block device, such as SMB, has the major number 0. */
		c->is_unidentified = c->bits == 0 && major(st.st_dev) != 0 &&
				     !stamp_is_dependable(&l->tree, name);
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

/* Forget earlier verifications, except those of the files that are on recorded volumes. */
static void forget_others(struct manifest_edit *l, struct cursor *c)
{
	for (size_t i = 0; i < l->count; i++) {
		struct manifest_edit_line *line = &l->items[i];

		if (line->verified_s == 0 || line->is_verified_now || line->is_symlink)
			continue;
		if (!move_to(c, l, i)) {
			line->verified_s = 0; /* it may yet be copied to the new volume */
		} else if ((c->bits & ~l->history.volumes) != 0) {
			line->verified_s = 0;
			l->is_copied_state = true;
		}
	}
}

void manifest_volumes_check(struct manifest_edit *l)
{
	struct cursor c = { .home = device_of_state(l) };
	uint64_t present = 0;

	for (size_t i = 0; i < l->count; i++) {
		if (!move_to(&c, l, i))
			continue;
		if (c.is_unidentified)
			l->on_unidentified_disk = c.name;
		present |= c.bits;
	}
	if ((present & ~l->history.volumes) == 0)
		return;
	forget_others(l, &c);
	l->history.volumes = present;
	l->is_cache_changed = true;
}
