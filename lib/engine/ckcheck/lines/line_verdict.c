/*
 * Records the result of verifying a file of an archive: the file's condition (such as good, edited
 * or corrupt) and its stamp (size, timestamps and inode).
 *
 * If the checksum does not match, the file's metadata from after the read decides between an edit
 * and corruption. With the metadata from before the read, an edit made in the meantime would look
 * like corruption.
 *
 * A "copy" is a set of files that got new mtimes from a program such as `cp -r`. In a copy, a newer
 * mtime does not prove an edit (state/change.h).
 */
#include "engine/ckcheck/lines/line_verdict.h"

#include <errno.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "engine/ckcheck/lines/line_identity.h"
#include "engine/ckcheck/state/racy.h"
#include "os/log.h"

#include "base/banned.h"

static enum file_condition set_condition(struct manifest_edit *edit,
					 struct manifest_edit_line *line,
					 enum file_condition condition)
{
	line->condition = (uint8_t)condition;
	line->is_denied = false;
	edit->is_cache_changed = true;
	return condition;
}

/* Every failure passes through here, so that none is printed before it is saved. */
static void mark_failed(struct manifest_edit *edit, struct manifest_edit_line *line)
{
	if (!line->stamp.has_failed)
		manifest_edit_add_damage(edit);
	line->stamp.has_failed = true;
}

void line_verdict_set_restored(struct manifest_edit *edit, struct manifest_edit_line *line,
			       struct stamp stamp)
{
	const struct stamp then = line->stamp;
	const bool was_damaged =
		then.has_former_inode || (then.has_failed && !line->is_only_wanted);

	manifest_edit_set_verified(edit, line, stamp);
	if (!was_damaged || stamp_is_none(&then) || then.inode == stamp.inode)
		return; /* no known damaged file has been replaced by another inode */
	if (edit->mode == EDIT_MANIFEST || edit->history.updated_s == 0)
		return; /* no later update will have to look for the damaged file */
	/* Keep the identity of the damaged file, which update may find under another name. */
	line->stamp.inode = then.inode;
	line->stamp.birth = then.birth;
	line->stamp.has_former_inode = true;
}

/* Record that a file matches its line. `before` is its stamp from before the read. */
static void record_match(struct manifest_edit *edit, struct manifest_edit_line *line,
			 const struct hash_job *job, const struct stamp *before)
{
	enum digest_id alg = hash_match(job);

	if (alg != DIGEST_COUNT)
		edit->verified_algs |= (uint32_t)1 << alg;
	if ((line->marks & MARK_TOUCHED) == 0)
		line->marks = copy_evidence_marks(before, &line->stamp, /* is_changed */ false);
	/* A write through mmap may change no timestamp. */
	line_verdict_set_restored(edit, line, racy_stamp(before, job->has_writer));
	line->stamp.access = job->access;
}

/* Return whether a listed file with other contents was renamed, unchanged, over the line's file. */
static bool is_moved_over(struct manifest_edit *edit, const struct manifest_edit_line *line,
			  const struct stamp *now)
{
	const struct span digest = edit->items[line->first].digest;
	const struct manifest_edit_line *other = NULL;

	if (stamp_is_none(&line->stamp) || now->inode == line->stamp.inode)
		return false; /* nothing shows that the name now leads to another file */
	while ((other = line_identity_next(edit, now->inode, digest, other)) != NULL)
		if (other->stamp.mtime_ns == now->mtime_ns && other->stamp.size == now->size)
			return true;
	return false;
}

/*
 * Classify the change of a mismatching file as change_judge does. If the metadata leaves it in
 * doubt, but a rename explains the change, return CHANGE_EDIT, which leaves the file to update.
 */
static enum change_kind judge(struct manifest_edit *edit, const struct manifest_edit_line *line,
			      const struct stamp *now, const struct copy_evidence *copies)
{
	const enum change_kind kind =
		change_judge(&edit->tree, line->name, now, &line->stamp, copies);

	if (kind == CHANGE_CORRUPTION || kind == CHANGE_EDIT || kind == CHANGE_AFTER_FAILURE)
		return kind; /* a rename would not change this result */
	if (edit->history.updated_s == 0)
		return kind; /* no update maintains this tree */
	if ((line->marks & MARK_WAITING) != 0 && stamp_age(now, &line->stamp) != STAMP_SAME)
		return CHANGE_EDIT; /* update has found the entry's file under another name */
	/* If another listed file was renamed over this one, the next update records that move. */
	return is_moved_over(edit, line, now) ? CHANGE_EDIT : kind;
}

/* Get the current stamp of a line's file, with its access. Return 0 or a negative errno. */
static int examine(const struct manifest_edit *edit, const struct manifest_edit_line *line,
		   struct stamp *now)
{
	struct stat st;
	int r;

	if (line->name == NULL || line->is_symlink)
		return -ENOENT;
	r = subtree_stat_regular(&edit->tree, line->name, &st);
	if (r < 0)
		return r;
	*now = stamp_of(&st);
	now->access = file_access_of(&st);
	return 0;
}

void line_verdict_fail_job(struct hash_job *job, int error)
{
	job->verdict = subtree_is_missing(job->tree, error) ? HASH_MISSING : HASH_UNREADABLE;
	job->is_denied = error == -EACCES || error == -EPERM;
	(void)subtree_explain(&job->err, error);
}

/* Return whether the mismatching file at the line's name must not become the entry's own file. */
static bool is_stranger(struct manifest_edit *edit, const struct manifest_edit_line *line,
			const struct stamp *now)
{
	const struct stamp *then = &line->stamp;

	if (stamp_is_none(then) ||
	    line_identity_compare(&edit->tree, line->name, now, then) != IDENTITY_OTHER)
		return false;
	if (line_identity_has_other_entry(edit, line, now))
		return true;
	/* With the same size and mtime, it is a copy of the failed file, as on a new disk. */
	return then->has_failed && (now->size != then->size || stamp_age(now, then) != STAMP_SAME);
}

/*
 * Like line_verdict_set_failed, but leave the entry with its own file if another one has the name
 * now. Only an update can tell which files were renamed.
 */
static void record_mismatch(struct manifest_edit *edit, struct manifest_edit_line *line,
			    const struct stamp *now, enum change_kind kind)
{
	const struct stamp then = line->stamp;
	const bool must_keep_identity = is_stranger(edit, line, now);

	line_verdict_set_failed(edit, line, now, kind);
	if (must_keep_identity) {
		line->stamp.inode = then.inode;
		line->stamp.birth = then.birth;
		line->stamp.size = then.size;
	}
}

enum file_condition line_verdict_record(struct manifest_edit *edit, struct manifest_edit_line *line,
					struct hash_job *job, const struct stamp *before)
{
	enum change_kind kind;
	bool changed_during_read;
	struct stamp now = { .size = 0 };

	if (job->verdict == HASH_DONE && hash_match_name(job) != NULL) {
		record_match(edit, line, job, before);
		return CONDITION_GOOD;
	}
	/* The file differs, or was unstable. Get its stamp from after the read. */
	if (job->verdict != HASH_MISSING && job->verdict != HASH_UNREADABLE) {
		const int r = examine(edit, line, &now);

		if (r < 0)
			line_verdict_fail_job(job, r); /* sets one of the two verdicts below */
	}
	if (job->verdict == HASH_MISSING)
		return set_condition(edit, line, CONDITION_MISSING);
	if (job->verdict == HASH_UNREADABLE) {
		line_verdict_set_unreadable(edit, line, job);
		return CONDITION_UNREADABLE;
	}
	kind = judge(edit, line, &now, NULL);
	if (kind == CHANGE_EDIT)
		return set_condition(edit, line, CONDITION_EDITED);
	/* It is no edit. But only a file that held still during the read is known to differ. */
	changed_during_read = job->verdict != HASH_DONE || now.mtime_ns != before->mtime_ns ||
			      now.inode != before->inode || now.size != before->size;
	if (changed_during_read)
		line_verdict_set_unreadable(edit, line, job);
	else
		record_mismatch(edit, line, &now, kind);
	return (enum file_condition)line->condition;
}

/*
 * Count each existing file in `copies`, as evidence for or against a copy. A file with a newer
 * mtime counts as changed until it has been seen to match.
 */
static void count_files(const struct manifest_edit *edit, struct copy_evidence *copies)
{
	for (size_t i = 0; i < edit->count; i++) {
		const struct manifest_edit_line *line = &edit->items[i];
		struct stamp now;
		uint8_t marks;

		if (line->first != i || examine(edit, line, &now) < 0)
			continue;
		marks = copy_evidence_marks(&now, &line->stamp, /* is_changed */ true);
		copy_evidence_count(copies, line->name, marks != 0 ? marks : line->marks);
	}
}

void line_verdict_settle_edits(struct manifest_edit *edit)
{
	/* A tree on which no update has ever run counts as a copy as a whole. */
	struct copy_evidence copies = { .is_whole_tree = edit->history.updated_s == 0 };
	bool has_edits = false;

	for (size_t i = 0; i < edit->count; i++)
		if (edit->items[i].condition == CONDITION_EDITED) {
			copy_evidence_watch(&copies, edit->items[i].name);
			has_edits = true;
		}
	/* Collect the evidence from all files, and then judge each edited file by it. */
	if (has_edits)
		count_files(edit, &copies);
	for (size_t i = 0; i < edit->count && has_edits; i++) {
		struct manifest_edit_line *line = &edit->items[i];
		struct stamp now;
		int r;

		if (line->condition != CONDITION_EDITED)
			continue;
		r = examine(edit, line, &now);
		if (subtree_is_unknown(r)) { /* an error other than that the file is gone */
			subtree_log_error(line->name, r);
			(void)set_condition(edit, line, CONDITION_UNREADABLE);
			line->is_denied = r == -EACCES || r == -EPERM;
		} else if (r == 0 && judge(edit, line, &now, &copies) == CHANGE_IN_COPY) {
			record_mismatch(edit, line, &now, CHANGE_IN_COPY);
		}
	}
	copy_evidence_release(&copies);
}

static bool looks_changed(const struct stat *st, const struct stamp *then)
{
	const struct stamp now = stamp_of(st);

	if (stamp_is_none(then)) /* it has only the manifest's mtime */
		return stamp_age(&now, then) == STAMP_NEWER;
	return stamp_age(&now, then) != STAMP_SAME || now.size != then->size;
}

void line_verdict_set_wanted(struct manifest_edit *edit, struct manifest_edit_line *line,
			     struct subtree_cursor *cursor)
{
	struct subtree_file file;
	int r;

	if (line->stamp.has_failed)
		return; /* it has failed already */
	r = subtree_cursor_examine(cursor, line->name, &file);
	if (r == 0 && !looks_changed(&file.st, &line->stamp))
		return; /* it exists, with the recorded size and mtime */
	if (r != 0 && !subtree_is_missing(&edit->tree, r))
		return; /* it cannot be examined, which proves nothing */
	line->is_only_wanted = true;
	mark_failed(edit, line);
	(void)set_condition(edit, line, r == 0 ? CONDITION_DOUBTFUL : CONDITION_MISSING);
}

void line_verdict_push(struct line_stack *stack, size_t index)
{
	stack->items = mem_room(stack->items, stack->count, &stack->cap, sizeof(stack->items[0]));
	stack->items[stack->count++] = index;
}

/*
 * Return whether the file at `path`, whose stamp is `now`, was renamed from the name of `old`. If
 * that name is missing, a possible identity is enough. If it has a file, the identity must be
 * certain, because a program that saves a file by a rename frees its inode for reuse.
 */
static bool was_renamed_from(const struct manifest_edit *edit, const struct manifest_edit_line *old,
			     const char *path, const struct stamp *now)
{
	const enum line_identity identity =
		line_identity_compare(&edit->tree, path, now, &old->stamp);
	struct stamp successor; /* of the file that has the old name now */
	int r;

	if (identity == IDENTITY_OTHER)
		return false;
	r = examine(edit, old, &successor);
	if (r < 0)
		return subtree_is_missing(&edit->tree, r);
	return identity == IDENTITY_SAME && successor.inode != now->inode;
}

/* Return whether `old` only describes an earlier version of the file that `entry` has recorded. */
static bool is_superseded(const struct manifest_edit *edit, const struct manifest_edit_line *old,
			  const struct manifest_edit_line *entry, const char *path,
			  const struct stamp *now)
{
	if (old->stamp.has_failed)
		return false; /* its checksum is still needed */
	return (int64_t)old->stamp.mtime_ns < (int64_t)entry->stamp.mtime_ns &&
	       line_identity_compare(&edit->tree, path, now, &entry->stamp) == IDENTITY_SAME;
}

void line_verdict_fail_displaced(struct manifest_edit *edit, size_t index)
{
	struct stamp ignored;
	const bool is_name_in_use = examine(edit, &edit->items[index], &ignored) == 0;

	do {
		mark_failed(edit, &edit->items[index]);
		(void)set_condition(edit, &edit->items[index],
				    is_name_in_use ? CONDITION_DOUBTFUL : CONDITION_MISSING);
		index = edit->items[index].next;
	} while (index != 0);
}

void line_verdict_block_displaced(struct manifest_edit *edit, const char *path,
				  const struct manifest_edit_line *entry, bool must_fail,
				  struct line_stack *displaced)
{
	const struct manifest_edit_line *old = NULL;
	struct stamp now;
	struct stat st;

	if (subtree_stat_regular(&edit->tree, path, &st) < 0)
		return;
	now = stamp_of(&st);
	if (stamp_equal(&now, &entry->stamp))
		return; /* it is the file that has matched `entry` */
	/* The checksum of `entry` is kept under `path`, so only others can be lost. */
	while ((old = line_identity_next(edit, now.inode, entry->digest, old)) != NULL) {
		if (old->state == LINE_REMOVED || old->is_excluded)
			continue; /* an intact copy has taken the entry, or it is excluded */
		if (is_superseded(edit, old, entry, path, &now))
			continue;
		if (!was_renamed_from(edit, old, path, &now))
			continue;
		if (must_fail)
			line_verdict_fail_displaced(edit, old->first);
		edit->items[old->first].is_blocked = true;
		line_verdict_push(displaced, old->first);
	}
}

void line_verdict_set_failed(struct manifest_edit *edit, struct manifest_edit_line *line,
			     const struct stamp *now, enum change_kind kind)
{
	const struct stamp failed = stamp_of_failed(now, &line->stamp);

	mark_failed(edit, line);
	line->stamp = failed;
	if (now->birth == 0) /* only a recorded stamp has one */
		line->stamp.birth = line->birth;
	(void)set_condition(edit, line,
			    kind == CHANGE_CORRUPTION ? CONDITION_CORRUPT : CONDITION_DOUBTFUL);
}

void line_verdict_set_unreadable(struct manifest_edit *edit, struct manifest_edit_line *line,
				 const struct hash_job *job)
{
	const bool had_error = line->condition == CONDITION_UNREADABLE && !line->is_denied;

	(void)set_condition(edit, line, CONDITION_UNREADABLE); /* returns its argument */
	line->is_denied = job->is_denied && !had_error;
	if (!line->is_denied) /* a later write may be a bad restore */
		mark_failed(edit, line);
}

void line_verdict_set_missing(struct manifest_edit *edit, struct manifest_edit_line *line)
{
	(void)set_condition(edit, line, CONDITION_MISSING); /* returns its argument */
}

bool line_verdict_is_failure(enum file_condition condition)
{
	return condition == CONDITION_CORRUPT || condition == CONDITION_DOUBTFUL ||
	       condition == CONDITION_UNREADABLE;
}

bool line_verdict_has_failed(const struct manifest_edit *edit,
			     const struct manifest_edit_line *line)
{
	line = &edit->items[line->first];
	while (!line->stamp.has_failed && line->next != 0)
		line = &edit->items[line->next];
	return line->stamp.has_failed;
}

void line_verdict_log_removed(const struct manifest_edit *edit, const struct failure_sample *files)
{
	log_error_hint(LOG_TEXT("%s: %llu MISSING (after an earlier failure)%s", edit->name,
				(unsigned long long)files->count, failure_sample_text(files)),
		       LINE_VERDICT_REMOVED_HINT);
}

struct manifest_edit_line *line_verdict_worst(const struct manifest_edit *edit,
					      const struct manifest_edit_line *line)
{
	static const uint8_t severity[CONDITION_COUNT] = {
		[CONDITION_EDITED] = 1,  [CONDITION_MISSING] = 2,  [CONDITION_UNREADABLE] = 3,
		[CONDITION_CORRUPT] = 4, [CONDITION_DOUBTFUL] = 5,
	};
	struct manifest_edit_line *worst = &edit->items[line->first];

	for (size_t i = worst->next; i != 0; i = edit->items[i].next)
		if (severity[edit->items[i].condition] > severity[worst->condition])
			worst = &edit->items[i];
	return worst;
}
