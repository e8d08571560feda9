/*
 * Decides from a file's metadata whether a file that no longer matches its checksum was edited or
 * corrupted.
 *
 * A newer mtime indicates an edit, unless the file was copied by a program that resets mtimes, such
 * as `cp -r`. Such a copy is recognized by other files that have newer mtimes but unchanged
 * contents. To detect a copied directory, the files of that directory are examined. To detect
 * scattered copied files, all files of the tree that also have new inodes are examined.
 *
 * A file's "marks" say what reading it has shown. It is "touched" if it has a newer mtime and the
 * same contents, "changed" if it has a newer mtime and other contents, and "replaced" if it also
 * has a new inode. The counts of these are kept for the whole tree, and twice for each watched
 * directory: for the files directly `inside` it, and for all files `below` it. `found` counts all
 * listed files that exist.
 */
#include "core/archive/change.h"

#include "base/mem.h"
#include "base/path.h"

#include "base/banned.h"

enum {
	/* More changed files than this for each touched one indicate an edit in bulk. */
	CHANGED_PER_TOUCHED_MAX = 4,
	/* Scattered files with new inodes are a copy if this many are intact per changed one. */
	TOUCHED_PER_CHANGED_MIN = 4
};

static bool is_replaced(const struct stamp *now, const struct stamp *then)
{
	return stamp_is_none(then) || now->inode != then->inode;
}

uint8_t copy_evidence_marks(const struct stamp *now, const struct stamp *then, bool is_changed,
			    uint64_t wall_ms)
{
	if (stamp_age_at(now, then, wall_ms) != STAMP_NEWER)
		return 0;
	if (!is_changed && now->mtime_ns == then->mtime_ns)
		return MARK_TIED;
	return (uint8_t)((is_changed ? MARK_CHANGED : MARK_TOUCHED) |
			 (is_replaced(now, then) ? MARK_REPLACED : 0));
}

void copy_evidence_release(struct copy_evidence *e)
{
	map_release(&e->names);
	mem_free(e->directories);
	*e = (struct copy_evidence){ .cap = 0 };
}

void copy_evidence_watch(struct copy_evidence *e, const char *path)
{
	struct span name = path_strip_dot(path);

	while (path_cut_last(&name) && map_add(&e->names, name, e->names.count)) {
		size_t index = e->names.count - 1;

		e->directories =
			mem_room(e->directories, index, &e->cap, sizeof(e->directories[0]));
		e->directories[index] = (struct copy_directory){ .inside.found = 0 };
	}
}

static void add_file(struct copy_counts *c, uint8_t marks)
{
	bool is_touched = (marks & MARK_TOUCHED) != 0, is_changed = (marks & MARK_CHANGED) != 0;
	bool has_new_inode = (marks & MARK_REPLACED) != 0;

	c->found++;
	c->tied += (marks & MARK_TIED) != 0;
	c->touched += is_touched;
	c->changed += is_changed;
	c->touched_replaced += is_touched && has_new_inode;
	c->changed_replaced += is_changed && has_new_inode;
}

void copy_evidence_count(struct copy_evidence *e, const char *path, uint8_t marks)
{
	struct span name = path_strip_dot(path);

	if ((marks & MARK_NEW) != 0)
		return; /* a file that this update has added proves nothing */
	add_file(&e->tree, marks);
	/* Count the file in each watched directory above it, starting with its parent. */
	for (bool is_parent = true; path_cut_last(&name); is_parent = false) {
		const uint64_t *index = map_find(&e->names, name);

		if (index == NULL)
			continue; /* the directory is not watched */
		if (is_parent)
			add_file(&e->directories[*index].inside, marks);
		add_file(&e->directories[*index].below, marks);
	}
}

/* Return whether all files have newer mtimes, and too many are intact for an edit in bulk. */
static bool are_all_newer(const struct copy_counts *c)
{
	return c->touched > 0 && c->touched + c->changed >= c->found &&
	       c->changed <= CHANGED_PER_TOUCHED_MAX * c->touched;
}

/* Return whether any directory above `path` looks like a copy. */
static bool is_in_copied_directory(const struct copy_evidence *e, const char *path)
{
	struct span name = path_strip_dot(path);

	for (bool is_parent = true; path_cut_last(&name); is_parent = false) {
		const uint64_t *index = map_find(&e->names, name);
		const struct copy_directory *d = index == NULL ? NULL : &e->directories[*index];

		if (d == NULL)
			continue;
		if (2 * d->below.touched > d->below.found)
			return true; /* most of its files have newer mtimes, but are intact */
		/*
		 * All files of the subtree, or all directly next to this one, have newer mtimes,
		 * and too many of them are intact for an edit in bulk.
		 */
		if (are_all_newer(&d->below) || (is_parent && are_all_newer(&d->inside)))
			return true;
	}
	return false;
}

/*
 * Return whether a copy can explain the newer mtime of a file. A "touched" file has a newer mtime
 * and the same contents, and a "replaced" file has a new inode.
 */
static bool is_in_copy(const struct copy_evidence *e, const char *path, const struct stamp *now,
		       const struct stamp *then)
{
	const struct copy_counts *counts = &e->tree;

	if (e->is_whole_tree)
		return true; /* no update maintains this tree, so all of it counts as a copy */
	if (2 * counts->touched > counts->found)
		return true; /* most files of the tree are touched */
	if (is_in_copied_directory(e, path))
		return true;
	/*
	 * The file was written in the same clock tick as the manifest, and at least half of the
	 * files were written in that tick ("tied") or later without a change.
	 */
	if (now->mtime_ns == then->mtime_ns &&
	    2 * (counts->touched + counts->tied) >= counts->found)
		return true;
	/* What remains is a copy of scattered files, which gives them new inodes. */
	if (counts->touched_replaced == 0 || !is_replaced(now, then))
		return false;
	if (counts->touched_replaced + counts->changed_replaced >= counts->found)
		return true; /* every file has been replaced */
	/* Editors and git also save files unchanged, but most files of a copy are intact. */
	return counts->touched_replaced >= TOUCHED_PER_CHANGED_MIN * counts->changed_replaced;
}

enum change_kind change_judge(const struct change_facts *facts, const struct stamp *now,
			      const struct stamp *then)
{
	if (stamp_equal(now, then) && facts->is_dependable)
		return CHANGE_CORRUPTION;
	if (then->has_failed)
		return CHANGE_AFTER_FAILURE;
	if (stamp_age_at(now, then, facts->wall_ms) != STAMP_NEWER)
		return CHANGE_NOT_NEWER;
	if (facts->copies != NULL && is_in_copy(facts->copies, facts->path, now, then))
		return CHANGE_IN_COPY;
	return CHANGE_EDIT;
}

const char *change_reason(enum change_kind kind)
{
	static const char *const reasons[CHANGE_COUNT] = {
		[CHANGE_CORRUPTION] = "corrupt",
		[CHANGE_NOT_NEWER] = "contents changed without a newer modification time",
		[CHANGE_AFTER_FAILURE] = "still different after an earlier failure",
		[CHANGE_IN_COPY] = "contents changed in what looks like a copy, whose modification "
				   "times prove nothing",
	};

	return reasons[kind];
}
