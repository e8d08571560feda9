/*
 * Records new, changed, moved and missing symbolic links in the manifest during `ckcheck update`.
 *
 * A new link counts as moved if it has the same target as a missing link. Renaming a directory that
 * contains links therefore needs no --delete, and does not count towards the update's change limit
 * (guard.h).
 */
#include "bin/ckcheck/update/symlinks.h"

#include <string.h>

#include "base/path.h"
#include "bin/ckcheck/lines/move_detect.h"
#include "bin/ckcheck/update/guard.h"
#include "bin/ckcheck/update/report.h"

#include "base/banned.h"

/* In u->symlinks, the value for a link that the walk has found, but that has no line. */
#define UNLISTED UINT64_MAX

static void set_verified(struct manifest_edit *edit, struct manifest_edit_line *line,
			 const struct subtree_symlink *found)
{
	manifest_edit_set_verified(edit, line,
				   (struct stamp){ .access = file_access_of(&found->st) });
}

enum file_condition symlinks_examine(struct manifest_edit *edit, struct manifest_edit_line *line,
				     struct subtree_symlink *found)
{
	const struct file_access *recorded = &line->stamp.access;
	const int r = subtree_read_symlink(&edit->tree, line->name, found);
	enum file_condition condition = CONDITION_EDITED;

	if (r == 0 && strcmp(found->target, manifest_edit_target(line)) == 0) {
		const struct file_access now = file_access_of(&found->st);
		const bool is_record_current = line->condition == CONDITION_GOOD &&
					       line->verified_s != 0 && recorded->uid == now.uid &&
					       recorded->gid == now.gid;

		/* An update (EDIT_MANIFEST) that finds nothing new does not write the state. */
		if (edit->mode != EDIT_MANIFEST || !is_record_current)
			set_verified(edit, line, found);
		return CONDITION_GOOD;
	}
	/* The link cannot be read, or has another target, which normally counts as an edit. */
	if (r < 0)
		condition = subtree_is_missing(&edit->tree, r) ? CONDITION_MISSING
							       : CONDITION_UNREADABLE;
	else if (edit->mode != EDIT_MANIFEST && edit->history.updated_s == 0)
		condition = CONDITION_DOUBTFUL; /* a scrub of a copy, where no update has run */
	if (condition == CONDITION_UNREADABLE)
		subtree_log_error(line->name, r);
	edit->is_cache_changed |= line->condition != condition;
	line->condition = (uint8_t)condition;
	return condition;
}

void symlinks_index(struct update *u)
{
	map_init(&u->symlinks, 0);
	buf_init(&u->new_symlinks, SIZE_MAX);
	for (size_t i = 0; i < u->lines.count; i++)
		if (u->lines.items[i].is_symlink)
			(void)map_add(&u->symlinks, path_strip_dot(u->lines.items[i].name),
				      i); /* keeps the first */
}

bool symlinks_on_found(void *context, const char *path, const struct stat *st)
{
	struct update *u = context;

	(void)st;
	/* The manifest may list the link under any spelling of the directory. */
	for (size_t i = 0; i < u->directory.count; i++) {
		const uint64_t *index =
			map_find(&u->symlinks, path_aliases_name(&u->directory, i, path));

		if (index != NULL && *index != UNLISTED) {
			update_note(u, &u->lines.items[*index], NOTE_REACHED);
			return true;
		}
	}
	/* Queue the new link only once, although the directories may overlap. */
	if (map_add(&u->symlinks, path_strip_dot(path), UNLISTED))
		buf_add(&u->new_symlinks, span_of(path, strlen(path) + 1));
	return true;
}

/* Read a listed link, and mark it as missing, report it as unreadable, or record its new target. */
static void update_listed(struct update *u, struct manifest_edit_line *line)
{
	struct subtree_symlink found;
	const enum file_condition condition = symlinks_examine(&u->lines, line, &found);

	if (condition == CONDITION_MISSING) {
		line->state = LINE_MISSING;
	} else if (condition == CONDITION_UNREADABLE) {
		update_report_unreadable(u, line->name);
	} else if (condition == CONDITION_EDITED) {
		const struct difference d = { .path = line->name,
					      .line = line->first,
					      .stamp.size = strlen(found.target) };

		guard_add_edit(u, &d);
		set_verified(&u->lines,
			     manifest_edit_put_symlink(&u->lines, line, line->name, found.target),
			     &found);
		update_report_change(u, "CHANGED", line->name, NULL);
	}
}

/* List a new link. It counts as moved if it has the target of a link in `missing`. */
static void add_new(struct update *u, struct move_detect *missing, const char *path)
{
	const char *plain = path_strip_dot(path).data, *from = NULL;
	/* Follow the manifest's use of "./". A plain "-" would mean standard input. */
	const char *name = u->lines.has_dot_prefix || strcmp(plain, "-") == 0 ? path : plain;
	struct subtree_symlink found;
	const int r = subtree_read_symlink(&u->lines.tree, name, &found);
	int64_t moved_line;

	if (r < 0 && !subtree_is_missing(&u->lines.tree, r)) {
		subtree_log_error(name, r);
		update_report_unreadable(u, name);
		u->unrecorded.has_unknown = true;
	}
	if (r < 0)
		return; /* it is unreadable, or has vanished since the walk */
	moved_line = move_detect_pop_digest(missing, span_str(found.target));
	if (moved_line != MOVE_DETECT_NONE) {
		u->lines.items[moved_line].state = LINE_REMOVED;
		from = u->lines.items[moved_line].name;
	}
	set_verified(&u->lines, manifest_edit_put_symlink(&u->lines, NULL, name, found.target),
		     &found);
	update_report_change(u, from == NULL ? "NEW" : "MOVED", name, from);
}

void symlinks_update(struct update *u)
{
	const struct buf *paths = &u->new_symlinks;
	struct move_detect missing; /* by target */

	for (size_t i = 0; i < u->lines.count; i++)
		if (u->lines.items[i].is_symlink && u->lines.items[i].state == LINE_KEPT)
			update_listed(u, &u->lines.items[i]);
	/* Index the missing links backwards, because the last one added is matched first. */
	move_detect_init(&missing);
	for (size_t i = u->lines.count; i-- > 0;)
		if (u->lines.items[i].is_symlink && u->lines.items[i].state == LINE_MISSING)
			move_detect_add(&missing,
					span_str(manifest_edit_target(&u->lines.items[i])), i);
	/* The paths of the new links are stored back to back, each terminated by NUL. */
	for (size_t at = 0; at < paths->size; at += strlen(paths->data + at) + 1)
		add_new(u, &missing, paths->data + at);
	move_detect_release(&missing);
}
