/*
 * Records the birth (creation) time of each file in an archive's manifest, and uses it to detect
 * that the file was replaced.
 *
 * Only a 32-bit hash of the time is stored. The inode number is not included in the hash, because
 * exFAT, SMB and FUSE may renumber their files at every mount.
 *
 * A line's `stamp` holds the size, timestamps and inode that its file had when it was read.
 */
#include "bin/ckcheck/lines/line_birth.h"

#include "base/splitmix.h"

#include "base/banned.h"

/* The result is never 0, which stands for an unknown birth. */
static uint32_t hash_birth(const struct subtree_file *file)
{
	const uint32_t hash = (uint32_t)splitmix_of(
		file->birth_ns != 0 ? file->birth_ns : stamp_of(&file->st).ctime_ns);

	return hash != 0 ? hash : 1;
}

static bool is_replacement(const struct manifest_edit_line *line, const struct subtree_file *file)
{
	const struct stamp now = stamp_of(&file->st);

	if (line->birth == hash_birth(file))
		return false;
	if (line->birth == 0 && stamp_is_none(&line->stamp))
		return false; /* no earlier file was recorded */
	/* Without a birth time, the hash is that of the ctime, which also changes with chmod. */
	return file->birth_ns != 0 || now.inode != line->stamp.inode ||
	       now.mtime_ns != line->stamp.mtime_ns;
}

bool line_birth_observe(struct manifest_edit_line *line, const struct subtree_file *file)
{
	const uint32_t birth = hash_birth(file);
	const struct stamp now = stamp_of(&file->st);

	/* The recorded birth is that of a former file, but this one has been verified. */
	if (stamp_lacks_inode(&line->stamp) && stamp_equal(&now, &line->stamp))
		line->birth = birth;
	if (line->birth == birth)
		return false;
	line->is_replaced |= is_replacement(line, file);
	line->has_lost_verification |= line->verified_s != 0;
	line->verified_s = 0;
	line->birth = birth;
	return true;
}

int line_birth_examine(struct manifest_edit *edit, struct subtree_cursor *cursor, size_t index,
		       struct subtree_file *file)
{
	const int r = subtree_cursor_examine(cursor, edit->items[index].name, file);

	if (r < 0)
		return r;
	do {
		struct manifest_edit_line *line = &edit->items[index];

		edit->is_cache_changed |= line_birth_observe(line, file);
		index = line->next;
	} while (index != 0);
	return 0;
}

void line_birth_refresh(struct manifest_edit *edit, size_t index)
{
	struct subtree_cursor cursor;
	struct subtree_file file;

	subtree_cursor_init(&cursor, &edit->tree);
	(void)line_birth_examine(edit, &cursor, index, &file); /* the next run examines it again */
	subtree_cursor_release(&cursor);
}

void line_birth_record_added(struct manifest_edit *edit)
{
	struct subtree_cursor cursor;

	subtree_cursor_init(&cursor, &edit->tree);
	for (size_t i = edit->loaded_count; i < edit->count; i++) {
		struct manifest_edit_line *line = &edit->items[i];
		struct subtree_file file;
		struct stamp now;
		bool is_same_file;

		if (line->birth != 0 || line->is_symlink)
			continue; /* already recorded, or not a regular file */
		if (subtree_cursor_examine(&cursor, line->name, &file) < 0)
			continue;
		now = stamp_of(&file.st);
		if (line->stamp.ctime_ns != 0)
			is_same_file = now.ctime_ns == line->stamp.ctime_ns;
		else /* the stamp of a file that had only just been written has no ctime */
			is_same_file = now.inode == line->stamp.inode;
		if (is_same_file)
			line->birth = line->stamp.birth = hash_birth(&file);
	}
	subtree_cursor_release(&cursor);
}

bool line_birth_is_replaced(const struct manifest_edit *edit, size_t index)
{
	return index < edit->loaded_count && edit->items[index].is_replaced;
}

bool line_birth_is_original(const struct manifest_edit_line *line, struct subtree_cursor *cursor)
{
	struct subtree_file file;

	return !line->is_symlink && !line->is_replaced &&
	       subtree_cursor_examine(cursor, line->name, &file) == 0 &&
	       !is_replacement(line, &file);
}

uint32_t line_birth_of(const struct subtree_file *file)
{
	return file->birth_ns != 0 ? hash_birth(file) : 0;
}
