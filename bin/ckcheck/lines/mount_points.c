/*
 * Records the mount point of each file in an archive's manifest, and finds disks that are no longer
 * mounted.
 *
 * A mount point is detected as a directory whose device number or mount ID differs from its
 * parent's. Both numbers can change at a reboot, so they are not stored. Each entry records only
 * which directory in its path is the deepest mount point. Before Linux 5.8 there are no mount IDs,
 * so a bind mount within one file system cannot be told from an ordinary directory.
 *
 * That directory is stored as a "mount level": MOUNT_LEVEL_NONE plus the number of components by
 * which it lies above the file (state/witness.h).
 */
#include "bin/ckcheck/lines/mount_points.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "base/path.h"
#include "collections/map.h"
#include "os/fd.h"
#include "bin/ckcheck/lines/line_birth.h"
#include "bin/ckcheck/lines/line_verdict.h"
#include "bin/ckcheck/lines/manifest_tree.h"
#include "bin/ckcheck/scan/path_aliases.h"
#include "bin/ckcheck/scan/sidecars.h"

#include "base/banned.h"

enum answer {
	ANSWER_NO,
	ANSWER_YES,
	ANSWER_UNKNOWN
};

struct search {
	const struct mount_points_query *query;
	struct subtree_cursor *cursor;
	struct map operands; /* the set of all their spellings */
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

	fd_release(fd);
	return is_known;
}

/* Return whether a directory has another device or mount ID than its parent. */
static enum answer is_mount_point(const struct subtree *tree, const char *path)
{
	char *parent = path_dir(path);
	struct statx own, above;
	bool is_known = get_mount(tree, path, &own) && get_mount(tree, parent, &above);

	mem_free(parent);
	if (!is_known)
		return ANSWER_UNKNOWN;
	if (own.stx_dev_major != above.stx_dev_major || own.stx_dev_minor != above.stx_dev_minor)
		return ANSWER_YES;
	if ((own.stx_mask & above.stx_mask & STATX_MNT_ID) == 0)
		return ANSWER_UNKNOWN; /* without mount IDs, a bind mount cannot be detected */
	return own.stx_mnt_id != above.stx_mnt_id ? ANSWER_YES : ANSWER_NO;
}

/* Call is_mount_point once for each name in `cache`. */
static enum answer test_once(const struct subtree *tree, struct map *cache, struct span name)
{
	if (map_add(cache, name, ANSWER_NO)) {
		struct map_entry *entry = &cache->entries[cache->count - 1];

		entry->value = is_mount_point(tree, entry->key.data);
	}
	return (enum answer)(*map_find(cache, name));
}

/*
 * Return the position of the deepest mount point above a file: MOUNT_LEVEL_NONE plus the number of
 * components between them. If there is none, return MOUNT_LEVEL_NONE, or MOUNT_LEVEL_UNKNOWN if a
 * directory could not be judged.
 */
static uint8_t find_level(const struct subtree *tree, struct map *cache, const char *path)
{
	struct span name = path_strip_dot(path);
	unsigned level = MOUNT_LEVEL_NONE;
	bool is_known = true;

	while (++level <= MOUNT_LEVEL_MAX && path_cut_last(&name) && name.len > 0) {
		enum answer answer = test_once(tree, cache, name);

		if (answer == ANSWER_YES)
			return (uint8_t)level;
		is_known &= answer == ANSWER_NO;
	}
	return is_known ? MOUNT_LEVEL_NONE : MOUNT_LEVEL_UNKNOWN;
}

void mount_points_record(struct manifest_edit *edit)
{
	struct span previous_directory = SPAN_LITERAL("");
	uint8_t level = MOUNT_LEVEL_NONE;
	/* find_level needs the absolute path of a file, which does not have to exist. */
	char *in_working_dir = sidecars_path("file", "");
	struct map cache;

	map_init(&cache, 0);
	edit->history.base_mount_level = find_level(&subtree_anywhere, &cache, in_working_dir);
	mem_free(in_working_dir);
	/* A bind mount changes no stamp, so the unchanged files are included. */
	for (size_t i = 0; i < edit->count; i++) {
		struct manifest_edit_line *line = &edit->items[i];
		struct span directory;
		bool may_be_missing_file;

		if (line->name == NULL || line->state != LINE_KEPT)
			continue; /* a comment, or a missing file */
		may_be_missing_file = edit->history.missing_files > 0 &&
				      line_verdict_is_failure(line->condition) &&
				      line_birth_is_replaced(edit, i);
		if (!may_be_missing_file) {
			edit->is_cache_changed |= line->is_replaced;
			line->is_replaced = false;
		}
		if (line->condition == CONDITION_UNREADABLE)
			continue;
		directory = path_prefix(line->name);
		/* Consecutive files of one directory have the same mount point. */
		if (!span_equal(directory, previous_directory))
			level = find_level(&edit->tree, &cache, line->name);
		previous_directory = directory;
		edit->is_cache_changed |= level != line->mount_level;
		line->mount_level = level;
	}
	map_release(&cache);
}

/*
 * Return the mount point that was recorded for a line, or an empty span. `inside` is the absolute
 * path of a file in the working directory.
 */
static struct span recorded_mount(const struct manifest_edit *edit,
				  const struct manifest_edit_line *line, const char *inside)
{
	const bool is_on_base = line->mount_level == MOUNT_LEVEL_NONE && line->name[0] != '/';
	uint32_t level = is_on_base ? edit->history.base_mount_level : line->mount_level;
	struct span path = path_strip_dot(is_on_base || line->name == NULL ? inside : line->name);

	while (level > MOUNT_LEVEL_NONE && path_cut_last(&path))
		if (--level == MOUNT_LEVEL_NONE)
			return path;
	return SPAN_LITERAL("");
}

bool *mount_points_find_absent(const struct manifest_edit *edit)
{
	bool *is_absent = mem_zalloc(edit->loaded_count, sizeof(*is_absent));
	/* recorded_mount needs the absolute path of a file, which does not have to exist. */
	char *in_working_dir = sidecars_path("file", "");
	struct subtree_cursor cursor;
	struct map mounts; /* path -> ANSWER_YES if its disk is present */

	map_init(&mounts, 0);
	/* Lines without a recorded mount point yield the empty path, and are never absent. */
	(void)map_add(&mounts, SPAN_LITERAL(""), ANSWER_YES);
	subtree_cursor_init(&cursor, &edit->tree);
	for (size_t i = 0; i < edit->loaded_count; i++) {
		const struct span mount = recorded_mount(edit, &edit->items[i], in_working_dir);

		/*
		 * A disk is present if something is mounted there, or if one of its files is still
		 * in place. The files of a sandbox's bind mount also exist without that mount.
		 */
		if (test_once(&edit->tree, &mounts, mount) != ANSWER_YES &&
		    line_birth_is_original(&edit->items[i], &cursor))
			*map_find(&mounts, mount) = ANSWER_YES;
	}
	for (size_t i = 0; i < edit->loaded_count; i++)
		is_absent[i] = *map_find(&mounts, recorded_mount(edit, &edit->items[i],
								 in_working_dir)) != ANSWER_YES;
	subtree_cursor_release(&cursor);
	map_release(&mounts);
	mem_free(in_working_dir);
	return is_absent;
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
			(void)map_add(&s->operands, name, 0); /* it may be a duplicate */
	}
}

/* Return the deepest operand above a file, or an empty span. */
static struct span operand_of(const struct search *s, const struct manifest_edit_line *line)
{
	struct span name = path_strip_dot(line->name);

	if (s->query->directories.count == 0)
		return manifest_tree_recorded_root(line);
	while (path_cut_last(&name))
		if (map_find(&s->operands, name) != NULL)
			return name;
	return SPAN_LITERAL("");
}

static struct witness_file describe_file(const void *context, size_t index)
{
	const struct search *s = context;
	const struct manifest_edit_line *line = &s->query->lines->items[index];
	struct witness_file file = { .mount_level = line->mount_level };

	if (line->name == NULL || line->first != index)
		return file;
	file.name = line->name;
	file.presence = s->query->presence(s->query->context, index);
	if (file.presence == PRESENCE_VANISHED)
		file.operand = operand_of(s, line);
	return file;
}

/* The file is examined again, because its disk may have gone during the run. */
static bool is_original(const void *context, size_t index)
{
	const struct search *s = context;

	return line_birth_is_original(&s->query->lines->items[index], s->cursor);
}

static enum directory_presence describe_directory(const void *context, const char *path)
{
	const struct search *s = context;
	const struct subtree *tree = tree_of(&s->query->lines->tree, path);
	struct stat st;

	if (subtree_stat(tree, path, &st) == 0)
		return S_ISDIR(st.st_mode) ? DIRECTORY_FOUND : DIRECTORY_MISSING;
	return subtree_lstat(tree, path, &st) == 0 && S_ISLNK(st.st_mode) ? DIRECTORY_DANGLING
									  : DIRECTORY_MISSING;
}

void mount_points_find_unmounted(const struct mount_points_query *q, struct failure_sample *names)
{
	struct subtree_cursor cursor;
	struct search s = { .query = q, .cursor = &cursor };
	const struct witness_facts facts = { .count = q->lines->loaded_count,
					     .context = &s,
					     .file = describe_file,
					     .is_original = is_original,
					     .directory = describe_directory };

	subtree_cursor_init(&cursor, &q->lines->tree);
	for (size_t i = 0; i < q->directories.count; i++)
		add_named(&s, q->directories.items[i]);
	witness_find_suspects(&facts, names);
	map_release(&s.operands);
	subtree_cursor_release(&cursor);
}
