/*
 * Removes or keeps the entries of missing files at the end of `ckcheck update`.
 *
 * An "unrecorded" file is one whose present contents have no checksum in the manifest. It could be
 * any missing file, because a move may involve a copy or an edit. The exception is a listed file
 * that has stayed with its entry since an update found no file missing (see is_replaced). Such a
 * file is compared with the missing ones by inode, so permanent damage does not disable --delete.
 */
#include "bin/ckcheck/update/missing.h"

#include <sys/stat.h>

#include "bin/ckcheck/lines/line_birth.h"
#include "bin/ckcheck/lines/line_verdict.h"
#include "bin/ckcheck/update/report.h"

#include "base/banned.h"

/* Return whether this is the first line of an existing file that has failed or was not read. */
static bool is_unrecorded(const struct update *u, size_t index)
{
	const struct manifest_edit_line *l = &u->lines.items[index];

	if (l->name == NULL || l->first != index || l->state != LINE_KEPT)
		return false;
	return update_has_note(u, l, NOTE_UNRECORDED) ||
	       line_verdict_is_failure(line_verdict_worst(&u->lines, l)->condition);
}

/* Add the listed files that are unrecorded to u->unrecorded. */
static void collect_listed(struct update *u)
{
	for (size_t i = 0; i < u->lines.count; i++) {
		const struct manifest_edit_line *l = &u->lines.items[i];
		struct stat st;
		uint64_t inode;

		if (!is_unrecorded(u, i))
			continue;
		u->unrecorded.has_unknown |= line_birth_is_replaced(&u->lines, i);
		if (subtree_stat_regular(&u->lines.tree, l->name, &st) < 0) {
			u->unrecorded.has_unknown = true;
			continue;
		}
		inode = st.st_ino;
		/* Hard links have the same inode, so the key may exist. */
		(void)map_add(&u->unrecorded.inodes, span_of(&inode, sizeof(inode)), 0);
	}
}

static bool may_be_unrecorded(const struct update *u, const struct manifest_edit_line *line)
{
	if (u->unrecorded.has_unknown)
		return true;
	if (line->is_symlink)
		return false; /* the other unrecorded files are regular files */
	if (stamp_is_none(&line->stamp))
		return u->unrecorded.inodes.count > 0; /* its inode was never recorded */
	return map_find(&u->unrecorded.inodes,
			span_of(&line->stamp.inode, sizeof(line->stamp.inode))) != NULL;
}

/* Return whether the entry of a missing file can be removed. */
static bool may_remove(const struct update *u, const struct manifest_edit_line *line)
{
	if (!u->config->is_deleting)
		return false;
	if (update_must_keep(u, line))
		return false; /* removing a failed file is often the first half of restoring it */
	if (u->config->is_forced || update_has_note(u, line, NOTE_EXCLUDED) ||
	    update_is_accepted(u, line->name))
		return true; /* the user has asked for this removal */
	return !may_be_unrecorded(u, line);
}

static void keep_entry(struct update *u, struct manifest_edit_line *line)
{
	u->lines.is_cache_changed |= line->condition != CONDITION_MISSING;
	line->condition = CONDITION_MISSING;
	if (line_verdict_has_failed(&u->lines, line)) {
		failure_sample_add(&u->removed, line->name);
	} else {
		failure_sample_add(&u->missing, line->name);
		u->unrecorded.may_hide_move |= may_be_unrecorded(u, line);
	}
	update_report_row(u, "MISSING", line->name);
}

void missing_resolve(struct update *u)
{
	collect_listed(u);
	for (size_t i = 0; i < u->lines.count; i++) {
		struct manifest_edit_line *l = &u->lines.items[i];

		if (l->state != LINE_MISSING || l->first != i)
			continue; /* not the first line of a missing file */
		if (update_is_waiting(u, l)) {
			l->condition = CONDITION_EDITED; /* its file has another name */
		} else if (may_remove(u, l)) {
			l->state = LINE_REMOVED;
			u->lines.is_changed = true;
			update_report_change(u, "REMOVED", l->name, NULL);
		} else {
			keep_entry(u, l);
		}
	}
}
