/*
 * Records the result of verifying a file of an archive: the file's condition (such as good, edited
 * or corrupt) and its stamp (size, timestamps and inode).
 *
 * If the checksum does not match, the file's metadata from after the read decides between an edit
 * and corruption. With the metadata from before the read, an edit made in the meantime would look
 * like corruption.
 */
#include "bin/ckcheck/lines/line_verdict.h"

#include <errno.h>
#include <sys/stat.h>

#include "os/clock.h"
#include "os/log.h"
#include "bin/ckcheck/state/racy.h"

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
	if (stamp_is_none(&then) || then.inode == stamp.inode)
		return;
	if (!was_damaged && !line->is_replaced)
		return; /* the file system has only renumbered the file */
	if (edit->mode == EDIT_MANIFEST || edit->history.updated_s == 0)
		return; /* no later update will have to look for the former file */
	line->stamp.inode = then.inode;
	line->stamp.birth = then.birth;
	line->stamp.has_former_inode = was_damaged;
	line->stamp.may_have_former_inode = !was_damaged;
}

/* Record that a file matches its line. `stamp` is from before the read, and has its access. */
static void record_match(struct manifest_edit *edit, struct manifest_edit_line *line,
			 const struct stamp *stamp)
{
	if ((line->marks & MARK_TOUCHED) == 0)
		line->marks = copy_evidence_marks(stamp, &line->stamp, /* is_changed */ false,
						  clock_wall_ms());
	line_verdict_set_restored(edit, line, *stamp);
}

/* Leave the verdict for a file that was read to line_verdict_settle. */
static void defer(struct judgement *later, const struct manifest_edit_line *line,
		  const struct hash_job *job, const struct stamp *stamp)
{
	const struct manifest_edit *edit = later->lines;
	uint8_t buffer[DIFFERENCE_DIGESTS_BYTES];
	struct difference d = difference_of_job(job, (size_t)(line - edit->items), stamp,
						manifest_edit_algs_read(edit, line, job), buffer);

	d.matches_line = hash_match_name(job) != nullptr;
	(void)judgement_add_file(later, &d, /* is_read */ true);
}

static enum file_condition on_match(struct manifest_edit *edit, struct manifest_edit_line *line,
				    const struct hash_job *job, const struct stamp *before,
				    struct judgement *later)
{
	const enum digest_id alg = hash_match(job);
	/* A write through mmap may change no timestamp. */
	struct stamp stamp = racy_stamp(before, job->has_writer);

	stamp.access = job->access;
	if (alg != DIGEST_COUNT)
		edit->verified_algs |= (uint32_t)1 << alg;
	if (later != nullptr && judgement_doubts_line(edit, line)) {
		defer(later, line, job, &stamp);
		return CONDITION_EDITED;
	}
	record_match(edit, line, &stamp);
	return CONDITION_GOOD;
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

/* Record that a file differs, and was not edited unless a rename explains the difference. */
static enum file_condition on_mismatch(struct manifest_edit *edit, struct manifest_edit_line *line,
				       const struct hash_job *job, const struct stamp *now,
				       enum change_kind kind, struct judgement *later)
{
	const struct stamp then = line->stamp;
	const bool is_maintained = edit->history.updated_s != 0;

	if (later != nullptr && is_maintained &&
	    !archive_is_in_place(now, &then, clock_wall_ms())) {
		defer(later, line, job, now);
		(void)set_condition(edit, line,
				    then.has_failed ? CONDITION_DOUBTFUL : CONDITION_EDITED);
		return CONDITION_EDITED;
	}
	line_verdict_set_failed(edit, line, now, kind);
	/* Without the other files, nothing shows that the entry's own file is gone. */
	if (is_maintained && !stamp_is_none(&then) && kind != CHANGE_CORRUPTION &&
	    now->inode != then.inode) {
		line->stamp.inode = then.inode;
		line->stamp.birth = then.birth;
		line->stamp.size = then.size;
	}
	return (enum file_condition)line->condition;
}

enum file_condition line_verdict_record(struct manifest_edit *edit, struct manifest_edit_line *line,
					struct hash_job *job, const struct stamp *before,
					struct judgement *later)
{
	enum change_kind kind;
	bool changed_during_read;
	struct stamp now = { .size = 0 };

	if (job->verdict == HASH_DONE && hash_match_name(job) != NULL)
		return on_match(edit, line, job, before, later);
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
	kind = stamp_judge(&edit->tree, line->name, &now, &line->stamp);
	/* Only a file that held still during the read is known to differ. */
	changed_during_read = job->verdict != HASH_DONE || now.mtime_ns != before->mtime_ns ||
			      now.inode != before->inode || now.size != before->size;
	if (kind == CHANGE_EDIT) {
		if (later != nullptr && job->verdict == HASH_DONE)
			defer(later, line, job, &now);
		return set_condition(edit, line, CONDITION_EDITED);
	}
	if (!changed_during_read)
		return on_mismatch(edit, line, job, &now, kind, later);
	line_verdict_set_unreadable(edit, line, job);
	return CONDITION_UNREADABLE;
}

void line_verdict_set_damaged(struct judgement *j, struct manifest_edit_line *line,
			      const struct archive_observation *file, bool has_walked)
{
	line_verdict_set_failed(j->lines, line, &file->stamp, file->reason);
	line->stamp = archive_failed_stamp(&j->core, file, has_walked);
	if (line->stamp.birth == 0) /* the file system has no birth times */
		line->stamp.birth = line->birth;
}

/* Record the verdict of the core for one line of a file. No entry follows its file here. */
static void settle_line(struct judgement *j, const struct archive_observation *file,
			struct manifest_edit_line *line)
{
	if (file->verdict != ARCHIVE_DAMAGED && file->has_line)
		record_match(j->lines, line, &file->stamp);
	else if (!file->has_line && line->condition == CONDITION_GOOD)
		return; /* only another line of the entry differs */
	else if (file->verdict != ARCHIVE_DAMAGED)
		(void)set_condition(j->lines, line, CONDITION_EDITED);
	else if (file->origin == ARCHIVE_NONE)
		line_verdict_set_damaged(j, line, file, /* has_walked */ false);
	else
		(void)set_condition(j->lines, line, CONDITION_DOUBTFUL);
}

/* Remember that the file of an entry is damaged, and has another name. */
static void fail_origin(struct judgement *j, const struct archive_record *origin)
{
	size_t index = origin->tag;

	do {
		struct manifest_edit_line *line = &j->lines->items[index];

		if (origin->place != PLACE_INTACT) {
			mark_failed(j->lines, line);
		} else if (line->stamp.may_have_former_inode) { /* its name has been restored */
			line->stamp.may_have_former_inode = false;
			line->stamp.has_former_inode = true;
		}
		index = line->next;
	} while (index != 0);
}

bool line_verdict_settle(struct judgement *j, bool is_partial)
{
	const bool is_maintained = j->lines->history.updated_s != 0;
	bool has_renames = false;

	if (j->core.file_count == 0)
		return false;
	j->core.ignores_renames = !is_maintained;
	if (is_partial || !is_maintained)
		judgement_add_open_records(j);
	else
		judgement_survey(j);
	/* A tree on which no update has ever run counts as a copy as a whole. */
	if (!is_partial || !is_maintained)
		judgement_count_copies(j, /* is_whole_tree */ !is_maintained);
	judgement_finish(j);
	for (size_t i = 0; i < j->core.record_count; i++) {
		const struct archive_record *record = &j->core.records[i];

		if (record->fate == FATE_FAIL)
			line_verdict_fail_displaced(j->lines, record->tag);
		if (record->fate == FATE_DAMAGED)
			fail_origin(j, record);
		has_renames |= record->trace != TRACE_NONE || record->is_blocked;
	}
	for (size_t i = 0; i < j->core.file_count; i++) {
		const struct archive_observation *file = &j->core.files[i];
		size_t index = file->tag;

		do {
			settle_line(j, file, &j->lines->items[index]);
			index = j->lines->items[index].next;
		} while (index != 0);
	}
	return has_renames;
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
	const bool is_copy = edit->mode == EDIT_STATE && edit->history.updated_s == 0;

	log_error_hint(LOG_TEXT("%s: %llu MISSING (after an earlier failure)%s", edit->name,
				(unsigned long long)files->count, failure_sample_text(files)),
		       "%s", is_copy ? LINE_VERDICT_COPY_HINT : LINE_VERDICT_REMOVED_HINT);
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
