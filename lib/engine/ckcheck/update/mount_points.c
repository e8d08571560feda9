/*
 * A mount point is a directory with another device or mount ID than its parent. Both can change at
 * a reboot, so a line records only which of the directories in its name is the deepest mount point.
 * Before Linux 5.8 there are no mount IDs, so a bind mount within one file system cannot be told
 * from an ordinary directory.
 */
#include "engine/ckcheck/update/mount_points.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "base/path.h"
#include "collections/map.h"
#include "engine/ckcheck/manifest/manifest_tree.h"
#include "engine/ckcheck/scan/path_aliases.h"
#include "os/compat/linux.h"
#include "os/directory.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	LEVEL_UNKNOWN,
	LEVEL_NONE, /* LEVEL_NONE + N: the mount point is N components above the file */
	LEVEL_DISK = 0x80 /* a flag: the mount point has another device than its parent */
};

enum answer {
	ANSWER_NO,
	ANSWER_YES,
	ANSWER_DISK, /* a mount point with another device than its parent */
	ANSWER_UNKNOWN
};

struct candidate {
	uint64_t files[PRESENCE_COUNT]; /* listed files below the directory */
	bool was_mount_point, was_disk, is_named;
	bool lacks_record; /* the mount point of a vanished file is not known */
};

struct search {
	const struct subtree *tree;
	struct map exists; /* directory above a missing file -> whether it exists */
	struct map names; /* directory -> index in `candidates` */
	struct candidate *candidates;
	size_t cap;
};

/* The directories above a root are not in the tree, but the user has named them. */
static const struct subtree *tree_of(const struct subtree *tree, const char *path)
{
	return subtree_root_depth(tree, path) < 0 ? &subtree_anywhere : tree;
}

static bool get_mount(const struct subtree *tree, const char *path, struct statx *stx)
{
	const int fd = subtree_open(tree_of(tree, path), path, O_PATH);
	const bool is_known = fd >= 0 && statx(fd, "", AT_EMPTY_PATH, STATX_MNT_ID, stx) == 0;

	(void)fd_close(fd); /* O_PATH descriptor */
	return is_known;
}

static enum answer is_mount_point(const struct subtree *tree, const char *path)
{
	char *parent = path_dir(path);
	struct statx own, above;
	bool is_known = get_mount(tree, path, &own) && get_mount(tree, parent, &above);

	mem_free(parent);
	if (!is_known)
		return ANSWER_UNKNOWN;
	if (own.stx_dev_major != above.stx_dev_major || own.stx_dev_minor != above.stx_dev_minor)
		return ANSWER_DISK;
	if ((own.stx_mask & above.stx_mask & STATX_MNT_ID) == 0)
		return ANSWER_UNKNOWN;
	return statx_mount_id(&own) != statx_mount_id(&above) ? ANSWER_YES : ANSWER_NO;
}

/* A symbolic link counts too, because it dangles while its target's disk is not mounted. */
static enum answer is_directory(const struct subtree *tree, const char *path)
{
	struct stat st;

	return subtree_lstat(tree_of(tree, path), path, &st) == 0 &&
			       (S_ISDIR(st.st_mode) || S_ISLNK(st.st_mode))
		       ? ANSWER_YES
		       : ANSWER_NO;
}

/* Return test(name), which is evaluated once for each name in `cache`. */
static enum answer test_once(const struct subtree *tree, struct map *cache, struct span name,
			     enum answer (*test)(const struct subtree *tree, const char *path))
{
	if (map_add(cache, name, ANSWER_NO)) {
		struct map_entry *entry = &cache->entries[cache->count - 1];

		entry->value = test(tree, entry->key.data);
	}
	return (enum answer)(*map_find(cache, name));
}

static uint8_t find_level(const struct subtree *tree, struct map *cache, const char *path)
{
	struct span name = path_strip_dot(path);
	unsigned level = LEVEL_NONE;
	bool is_known = true;

	while (++level < LEVEL_DISK && path_cut_last(&name) && name.len > 0) {
		enum answer answer = test_once(tree, cache, name, is_mount_point);

		if (answer == ANSWER_DISK)
			return (uint8_t)(level | LEVEL_DISK);
		if (answer == ANSWER_YES)
			return (uint8_t)level;
		is_known &= answer == ANSWER_NO;
	}
	return is_known ? LEVEL_NONE : LEVEL_UNKNOWN;
}

/* A bind mount changes no stamp, so the unchanged files are included. */
void mount_points_record(struct manifest_edit *l)
{
	struct span previous = SPAN_LITERAL("");
	uint8_t level = LEVEL_NONE;
	struct map cache;

	map_init(&cache, 0);
	for (size_t i = 0; i < l->count; i++) {
		struct manifest_edit_line *line = &l->items[i];
		struct span directory;

		if (line->name == NULL || line->state != LINE_KEPT ||
		    line->condition == CONDITION_UNREADABLE)
			continue;
		directory = path_prefix(line->name);
		if (!span_equal(directory, previous))
			level = find_level(&l->tree, &cache, line->name);
		previous = directory;
		l->is_cache_changed |= level != line->mount_level;
		line->mount_level = level;
	}
	map_release(&cache);
}

static struct candidate *add_candidate(struct search *s, struct span name)
{
	if (map_add(&s->names, name, s->names.count)) {
		s->candidates = mem_room(s->candidates, s->names.count - 1, &s->cap,
					 sizeof(s->candidates[0]));
		s->candidates[s->names.count - 1] = (struct candidate){ .is_named = false };
	}
	return &s->candidates[*map_find(&s->names, name)];
}

/* Add a vanished file's mount point, and the deepest directory above it that still exists. */
static void add_directories_above(struct search *s, const struct manifest_edit_line *line)
{
	struct span name = path_strip_dot(line->name);
	bool has_existing = false;

	for (unsigned level = LEVEL_NONE + 1; path_cut_last(&name) && name.len > 0; level++) {
		if (level == (line->mount_level & ~(unsigned)LEVEL_DISK)) {
			struct candidate *c = add_candidate(s, name);

			c->was_mount_point = true;
			c->was_disk |= (line->mount_level & LEVEL_DISK) != 0;
		}
		if (!has_existing &&
		    test_once(s->tree, &s->exists, name, is_directory) == ANSWER_YES) {
			(void)add_candidate(s, name); /* it has no special property */
			has_existing = true;
		}
	}
}

static void add_named(struct search *s, const char *directory)
{
	struct path_aliases aliases;

	path_aliases_find(&aliases, directory);
	for (size_t i = 0; i < aliases.count; i++) {
		struct span name = path_strip_dot(aliases.directories[i]);

		while (span_ends(name, SPAN_LITERAL("/")))
			name.len--;
		if (name.len > 0)
			add_candidate(s, name)->is_named = true;
	}
}

static void count_file(struct search *s, const struct manifest_edit_line *line,
		       enum file_presence presence)
{
	struct span name = path_strip_dot(line->name);

	while (path_cut_last(&name)) {
		const uint64_t *index = map_find(&s->names, name);

		if (index == NULL)
			continue;
		s->candidates[*index].files[presence]++;
		s->candidates[*index].lacks_record |=
			presence == PRESENCE_VANISHED && line->mount_level == LEVEL_UNKNOWN;
	}
}

static bool has_entries(const struct subtree *tree, const char *path)
{
	struct directory d = subtree_list(tree, path);
	bool has_any = directory_next(&d);

	return directory_close(&d) == 0 && has_any;
}

static bool is_suspect(const struct subtree *tree, const struct candidate *c, const char *path)
{
	const uint64_t vanished = c->files[PRESENCE_VANISHED];
	const enum answer mount = is_mount_point(tree, path);
	struct stat st;

	/* A few files may only seem to have moved, because there are copies elsewhere. */
	if (c->was_disk && mount != ANSWER_DISK)
		return vanished > c->files[PRESENCE_MOVED];
	/* A bind mount may exist only in the sandbox of a service, so its absence proves little. */
	if (vanished <= c->files[PRESENCE_FOUND] + c->files[PRESENCE_MOVED])
		return false;
	/* Programs may have written into the bare mount point, so its entries prove nothing. */
	if (subtree_stat(tree_of(tree, path), path, &st) < 0 ||
	    (c->was_mount_point && mount != ANSWER_YES && mount != ANSWER_DISK))
		return true;
	if (!c->was_mount_point && !c->lacks_record && mount == ANSWER_NO)
		return false;
	return (c->is_named || vanished >= MOUNT_POINTS_VANISHED_MIN) && !has_entries(tree, path);
}

static enum file_presence presence_of(const struct mount_points_query *q, size_t index)
{
	const struct manifest_edit_line *line = &q->lines->items[index];

	return line->name == NULL || line->first != index ? PRESENCE_IGNORED
							  : q->presence(q->context, index);
}

void mount_points_find_unmounted(const struct mount_points_query *q, struct failure_sample *names)
{
	const struct manifest_edit *l = q->lines;
	struct search s = { .tree = &l->tree };
	bool has_vanished = false;

	for (size_t i = 0; i < l->loaded_count; i++)
		if (presence_of(q, i) == PRESENCE_VANISHED) {
			const struct span root = manifest_tree_recorded_root(&l->items[i]);

			add_directories_above(&s, &l->items[i]);
			if (q->directories.count == 0 && root.len > 0)
				add_candidate(&s, root)->is_named = true;
			has_vanished = true;
		}
	for (size_t i = 0; i < q->directories.count && has_vanished; i++)
		add_named(&s, q->directories.items[i]);
	for (size_t i = 0; i < l->loaded_count && s.names.count > 0; i++)
		if (l->items[i].name != NULL)
			count_file(&s, &l->items[i], presence_of(q, i));
	for (size_t i = 0; i < s.names.count; i++)
		if (is_suspect(s.tree, &s.candidates[i], s.names.entries[i].key.data))
			failure_sample_add(names, s.names.entries[i].key.data);
	map_release(&s.exists);
	map_release(&s.names);
	mem_free(s.candidates);
}
