/*
 * Applies the verdicts of the core to the manifest in `ckcheck update`, and counts the changes for
 * the guard (guard.h).
 *
 * An "entry" is all manifest lines of one file. Each line that does not match is queued by itself,
 * but the core sees one file, which is reported once. The "origin" of a file is the entry that
 * knows it by another name.
 */
#include "bin/ckcheck/update/record.h"

#include "base/mem.h"
#include "os/clock.h"
#include "bin/ckcheck/lines/line_birth.h"
#include "bin/ckcheck/lines/line_verdict.h"
#include "bin/ckcheck/state/racy.h"
#include "bin/ckcheck/update/convert.h"
#include "bin/ckcheck/update/guard.h"
#include "bin/ckcheck/update/protect.h"
#include "bin/ckcheck/update/replaced.h"
#include "bin/ckcheck/update/report.h"

#include "base/banned.h"

enum queue_state : uint8_t {
	QUEUE_UNDECIDED,
	QUEUE_EDITED, /* it waits to replace the checksum of its line */
	QUEUE_INTACT, /* it waits only for a conversion */
	QUEUE_DONE
};

struct queued_file {
	struct difference d;
	uint32_t file; /* its index in the core, unless it is QUEUE_INTACT */
	enum queue_state state;
	bool is_first; /* of the queued lines of its entry */
	uint8_t marks; /* without an entry of its own: its evidence of a copy */
};

static bool is_stop_in_effect(const struct update *u)
{
	return u->lines.history.stops != 0;
}

static const struct archive_record *origin_of(const struct update *u,
					      const struct archive_observation *f)
{
	assert(f->origin != ARCHIVE_NONE);
	return &u->judgement.core.records[f->origin];
}

/* --- The queue. */

static struct queued_file *append(struct update *u, const struct difference *d)
{
	/* The offset of an algorithm beyond the last one is the total size of the digests. */
	const size_t size =
		(size_t)(difference_digest(d, (uint32_t)1 << DIGEST_COUNT) - d->digests);
	struct queued_file *q;

	u->queue = mem_room(u->queue, u->queue_count, &u->queue_cap, sizeof(*q));
	q = &u->queue[u->queue_count++];
	*q = (struct queued_file){ .d = *d, .file = ARCHIVE_NONE };
	q->d.digests = (const uint8_t *)arena_copy(&u->lines.arena, span_of(d->digests, size));
	return q;
}

static struct queued_file *enqueue(struct update *u, const struct difference *d)
{
	const size_t count_before = u->judgement.core.file_count;
	struct queued_file *q = append(u, d);
	struct archive_observation *file;

	q->file = judgement_add_file(&u->judgement, d, /* is_read */ true);
	q->is_first = q->file == count_before;
	file = &u->judgement.core.files[q->file];
	q->d.path = file->name;
	if (update_is_named(u, d->path))
		file->acceptance = ACCEPT_NAME;
	else if (update_is_accepted(u, d->path))
		file->acceptance = ACCEPT_DIRECTORY;
	return q;
}

void record_difference(struct update *u, const struct difference *d)
{
	(void)enqueue(u, d);
}

void record_unread(struct update *u, const struct update_job *job)
{
	const struct difference d = { .path = job->hash.path,
				      .line = job->line,
				      .stamp = job->stamp };

	if (job->stamp_error == 0)
		(void)judgement_add_file(&u->judgement, &d, /* is_read */ false);
}

void record_conversion(struct update *u, const struct difference *d)
{
	struct queued_file *q = append(u, d);

	q->d.path = u->lines.items[d->line].name;
	q->state = QUEUE_INTACT;
	convert_note_algs(&u->lines, d);
}

/* --- Files that are recorded. */

/* Remove the entry of a missing file that has been found. */
static void remove_entry(struct update *u, const struct archive_record *record)
{
	u->lines.items[record->tag].state = LINE_REMOVED;
	u->lines.is_changed = true;
	u->is_lost = false;
}

/* Return the previous name of a file that is not damaged, or NULL, and remove that entry. */
static const char *remove_origin(struct update *u, const struct archive_observation *file)
{
	if (!file->is_move)
		return nullptr;
	remove_entry(u, origin_of(u, file));
	return origin_of(u, file)->name;
}

/* Give a file its first entry, or adopt the line that it matches. */
static void add_file(struct update *u, const struct difference *d,
		     const struct archive_observation *file, uint8_t marks)
{
	const struct stamp stamp = racy_stamp(&d->stamp, d->is_racy);
	const char *from = remove_origin(u, file);

	if (d->matches_line) {
		manifest_edit_set_verified(&u->lines, &u->lines.items[d->line], stamp);
		u->lines.items[d->line].marks = marks;
		if (file->origin == ARCHIVE_NONE || u->lines.items[d->line].first != d->line)
			return;
	}
	for (uint32_t algs = d->matches_line ? 0 : u->algs_new; algs != 0; algs &= algs - 1) {
		const uint32_t alg = algs & -algs;
		struct manifest_edit_line *line = manifest_edit_add(
			&u->lines, d->path, u->lines.style, alg, difference_digest(d, alg));

		manifest_edit_set_verified(&u->lines, line, stamp);
		line->marks = marks;
	}
	update_report_change(u, from == nullptr ? "NEW" : "MOVED", d->path, from);
}

/* Return whether the guard must count the previous file of a listed name that another has taken. */
static bool counts_as_overwritten(const struct update *u, const struct archive_observation *file)
{
	if (u->judgement.core.records[file->own].trace != TRACE_NONE)
		return false; /* it has turned up under another name */
	if (is_stop_in_effect(u))
		return true; /* it may have been lost in the accident */
	return file->is_net_loss && file->stamp.size > 0; /* one empty file would stop the update */
}

/* Handle a listed file whose contents are to replace the checksum of its line. */
static void accept_listed(struct update *u, struct queued_file *q,
			  const struct archive_observation *file)
{
	struct manifest_edit_line *line = &u->lines.items[q->d.line];
	const bool is_edit = file->verdict == ARCHIVE_EDITED;
	const char *from;

	/* A file that became empty keeps its old checksum, and fails. */
	if (is_edit && file->origin == ARCHIVE_NONE && guard_holds_back(u, &q->d)) {
		line_verdict_set_failed(&u->lines, line, &q->d.stamp, CHANGE_EDIT);
		update_note(u, line, NOTE_EMPTIED);
		return;
	}
	q->state = QUEUE_EDITED;
	if (!q->is_first)
		return;
	from = remove_origin(u, file);
	if (!file->is_covered || (file->reason == CHANGE_EDIT && !is_stop_in_effect(u)))
		update_report_change(u, from == nullptr ? "CHANGED" : "MOVED", q->d.path, from);
	if (is_edit || counts_as_overwritten(u, file))
		guard_add_edit(u, &q->d);
}

/* --- Files that keep an old checksum. */

/* Append a line that lists `path` with the checksum and the history of the line at `index`. */
static struct manifest_edit_line *carry_line(struct update *u, const char *path, size_t index,
					     const struct archive_record *origin)
{
	const struct manifest_edit_line old = u->lines.items[index];
	struct manifest_edit_line *line =
		manifest_edit_add(&u->lines, path, old.style, manifest_edit_alg_of(&u->lines, &old),
				  (const uint8_t *)old.digest.data);

	line->stamp = origin->stamp;
	line->verified_s = old.verified_s;
	line->birth = old.birth;
	line_birth_refresh(&u->lines, u->lines.count - 1); /* the move may have been a copy */
	return line;
}

/* List a damaged file under its present name, with the checksums of its origin. */
static void carry_entry(struct update *u, const struct difference *d,
			const struct archive_observation *file)
{
	const struct archive_record *origin = origin_of(u, file);
	const size_t first_new_line = u->lines.count;
	size_t index = origin->tag;

	if (origin->fate == FATE_MOVE)
		remove_entry(u, origin);
	if (d->line != NO_LINE)
		u->lines.items[file->tag].state = LINE_REMOVED;
	do {
		struct manifest_edit_line *old;

		line_verdict_set_damaged(&u->judgement, carry_line(u, d->path, index, origin), file,
					 /* has_walked */ true);
		old = &u->lines.items[index];
		/* Fail a removed old line too: it stays if the guard stops this update. */
		if (!manifest_edit_is_retained(&u->lines, old))
			line_verdict_set_failed(&u->lines, old, &origin->stamp, file->reason);
		index = old->next;
	} while (index != 0);
	if (file->is_carried)
		u->lines.items[first_new_line].marks = MARK_CARRIED;
	if (file->is_move)
		update_report_change(u, "MOVED", d->path, origin->name);
	else
		update_report_change(u, file->own == ARCHIVE_NONE ? "NEW" : "CHANGED", d->path,
				     nullptr);
	/* New damage counts as a change. An old failure does so only during a stop. */
	if (!origin->stamp.has_failed || is_stop_in_effect(u))
		guard_add_edit(u, d);
	else
		u->edits.moved_failures++;
}

/*
 * Record the failure at once: by the next update, the signs that a new mtime came from copying will
 * be gone, and the file would pass for an edit.
 */
static void fail_file(struct update *u, const struct queued_file *q,
		      const struct archive_observation *file)
{
	if (file->origin == ARCHIVE_NONE) {
		line_verdict_set_damaged(&u->judgement, &u->lines.items[q->d.line], file,
					 u->has_walked);
		update_note(u, &u->lines.items[file->tag], NOTE_UNRECORDED);
	} else if (q->is_first) {
		carry_entry(u, &q->d, file);
	}
	u->has_refused_accept |= file->acceptance == ACCEPT_DIRECTORY;
	/* With --protect, the report waits until a repair has been tried. */
	if (q->is_first && !update_protect_defer(u, q->d.path, file->reason))
		update_report_failed(u, q->d.path, file->reason);
}

void record_unreadable(struct update *u, const struct update_job *job)
{
	const struct difference d = {
		.path = job->hash.path, .line = NO_LINE, .stamp = job->stamp, .device = job->device
	};
	const struct archive_record *origin;
	struct archive_observation file;
	size_t index;

	if (!manifest_can_name(u->lines.style, u->lines.is_zero, span_str(d.path)))
		return;
	file = judgement_judge_early(&u->judgement, &d);
	if (file.origin == ARCHIVE_NONE)
		return;
	origin = origin_of(u, &file);
	index = origin->tag;
	guard_add_unverified(u, &u->lines.items[index]); /* counts only during a stop */
	(void)remove_origin(u, &file); /* the old name is reported in either case */
	do {
		line_verdict_set_unreadable(&u->lines, carry_line(u, d.path, index, origin),
					    &job->hash);
		/* Fail a removed old line too: it stays if the guard stops this update. */
		if (!manifest_edit_is_retained(&u->lines, &u->lines.items[index]))
			line_verdict_set_unreadable(&u->lines, &u->lines.items[index], &job->hash);
		index = u->lines.items[index].next;
	} while (index != 0);
	update_report_change(u, "MOVED", d.path, origin->name);
}

/* --- Judging. */

/* Apply the verdict for a queued file, if it has one by now. */
static void apply(struct update *u, struct queued_file *q)
{
	const struct archive_observation *file;

	if (q->state != QUEUE_UNDECIDED)
		return;
	file = &u->judgement.core.files[q->file];
	if (file->verdict == ARCHIVE_UNDECIDED)
		return;
	q->state = QUEUE_DONE;
	if (file->verdict == ARCHIVE_UNREAD) /* another of its lines could not be read */
		return;
	if (q->d.line != NO_LINE &&
	    !manifest_edit_is_retained(&u->lines, &u->lines.items[q->d.line]))
		return; /* an earlier line of this file has replaced the entry */
	if (file->verdict == ARCHIVE_DAMAGED) {
		fail_file(u, q, file);
		return;
	}
	if (file->verdict == ARCHIVE_WAITING) {
		u->lines.items[q->d.line].condition = CONDITION_EDITED;
		guard_add_unverified(u, &u->lines.items[q->d.line]);
		update_note(u, &u->lines.items[file->tag], NOTE_UNRECORDED);
		return;
	}
	/* An ordinary edit needs --accept only after the guard has stopped an update. */
	if (q->is_first && file->is_covered &&
	    (file->reason != CHANGE_EDIT || is_stop_in_effect(u)))
		update_report_row(u, "ACCEPTED", q->d.path);
	if (file->own != ARCHIVE_NONE) {
		accept_listed(u, q, file);
		return;
	}
	add_file(u, &q->d, file, q->marks);
	if (file->verdict == ARCHIVE_EDITED)
		guard_add_edit(u, &q->d);
}

/* Give the core the evidence that files were copied, such as by `cp -r`, and the accepted names. */
static void prepare_core(struct update *u)
{
	struct judgement *j = &u->judgement;

	judgement_add_open_records(j);
	for (size_t i = 0; i < j->core.record_count && u->named.count > 0; i++)
		j->core.records[i].is_accepted = update_is_named(u, j->core.records[i].name);
	j->core.wall_ms = clock_wall_ms();
	j->core.copies = &j->copies;
	copy_evidence_release(&j->copies);
	for (size_t i = 0; i < j->core.file_count; i++)
		copy_evidence_watch(&j->copies, j->core.files[i].name);
	for (size_t i = 0; i < u->queue_count; i++)
		if (u->queue[i].d.line == NO_LINE)
			copy_evidence_count(&j->copies, u->queue[i].d.path, u->queue[i].marks);
	for (size_t i = 0; i < u->lines.count && j->core.file_count > 0; i++) {
		const struct manifest_edit_line *l = &u->lines.items[i];

		if (l->name != nullptr && !l->is_symlink && l->first == i && l->state == LINE_KEPT)
			copy_evidence_count(&j->copies, l->name, l->marks);
	}
}

void record_files_in_place(struct update *u)
{
	prepare_core(u);
	archive_judge_in_place(&u->judgement.core);
	for (size_t i = 0; i < u->queue_count; i++)
		apply(u, &u->queue[i]);
}

/*
 * Return the evidence of a copy that an intact file gives which has moved. A newer file may be just
 * a copy of the missing one. If that turns up later, the copy counts as a new file.
 */
static uint8_t marks_of_move(struct update *u, const struct difference *d,
			     const struct archive_observation *file)
{
	const struct span key = span_of(&file->origin, sizeof(file->origin));
	const uint64_t *copy = map_find(&u->claims, key);
	const uint8_t marks =
		copy_evidence_marks(&d->stamp, &origin_of(u, file)->stamp,
				    /* is_changed */ false, u->judgement.core.wall_ms);

	if (copy != nullptr && marks == 0)
		u->lines.items[*copy].marks = MARK_NEW;
	if (!file->is_move)
		return MARK_NEW;
	if (marks != 0)
		(void)map_add(&u->claims, key, d->matches_line ? d->line : u->lines.count);
	return marks;
}

void record_unlisted(struct update *u, const struct difference *d)
{
	struct archive_observation file = { .verdict = ARCHIVE_NEW, .origin = ARCHIVE_NONE };
	uint32_t repaired;
	struct queued_file *q;

	if (u->lines.loaded_count > 0)
		file = judgement_judge_early(&u->judgement, d);
	if (file.verdict == ARCHIVE_INTACT) {
		add_file(u, d, &file, marks_of_move(u, d, &file));
		return;
	}
	repaired = replaced_find_record(u, d);
	if (file.verdict == ARCHIVE_NEW && repaired == ARCHIVE_NONE) {
		add_file(u, d, &file, MARK_NEW);
		return;
	}
	q = enqueue(u, d);
	u->judgement.core.files[q->file].repaired = repaired;
	q->marks = MARK_NEW;
	if (file.origin != ARCHIVE_NONE)
		q->marks = copy_evidence_marks(&d->stamp, &origin_of(u, &file)->stamp,
					       /* is_changed */ true, u->judgement.core.wall_ms);
	if (d->matches_line)
		u->lines.items[d->line].marks = q->marks;
}

/* Apply what the core has decided about the entries themselves, before their files. */
static void apply_fates(struct update *u)
{
	const struct archive_case *core = &u->judgement.core;

	for (size_t i = 0; i < core->record_count; i++) {
		const struct archive_record *record = &core->records[i];

		if (record->fate == FATE_FAIL)
			line_verdict_fail_displaced(&u->lines, record->tag);
		if (record->fate == FATE_WAIT)
			update_note(u, &u->lines.items[record->tag], NOTE_WAITING);
		if (record->fate == FATE_MOVE)
			remove_entry(u, record);
		if (archive_is_blocking(record))
			failure_sample_add(&u->blocking, record->name);
	}
}

/* Clear the evidence of a copy, which is needed again only after an interrupted update. */
static void store_marks(struct update *u)
{
	for (size_t i = 0; i < u->lines.count; i++) {
		struct manifest_edit_line *line = &u->lines.items[i];
		const struct archive_record *record = judgement_record_of(&u->judgement, i);
		uint8_t marks = record != nullptr ? record->marks : line->marks & MARK_CARRIED;

		if (!line->stamp.has_failed)
			marks &= MARK_WAITING;
		if (line->first != i)
			marks = 0;
		u->lines.is_cache_changed |= line->marks != marks;
		line->marks = marks;
	}
}

static void rewrite_line(struct update *u, const struct difference *d)
{
	struct manifest_edit_line *line = &u->lines.items[d->line];
	const uint32_t alg = manifest_edit_resolve_alg(&u->lines, line);

	manifest_edit_rewrite(&u->lines, line, alg, difference_digest(d, alg));
	manifest_edit_set_verified(&u->lines, line, racy_stamp(&d->stamp, d->is_racy));
	if (line->source == SOURCE_ALTERED)
		line->source = SOURCE_SUPERSEDED;
}

void record_remaining_files(struct update *u)
{
	struct archive_case *core = &u->judgement.core;

	/* A snapshot of a damaged file can also take a listed name. */
	for (size_t i = 0; i < u->queue_count; i++) {
		const struct queued_file *q = &u->queue[i];

		if (q->state == QUEUE_UNDECIDED && core->files[q->file].own != ARCHIVE_NONE)
			core->files[q->file].repaired = replaced_find_record(u, &q->d);
	}
	prepare_core(u);
	judgement_finish(&u->judgement);
	apply_fates(u);
	for (size_t i = 0; i < u->queue_count; i++)
		apply(u, &u->queue[i]);
	/* Record the edits last: files may have swapped names, and needed the old checksums. */
	for (size_t i = 0; i < u->queue_count; i++)
		if (u->queue[i].state == QUEUE_EDITED)
			rewrite_line(u, &u->queue[i].d);
	store_marks(u);
	for (size_t i = 0; i < u->queue_count; i++)
		if (u->queue[i].state == QUEUE_EDITED || u->queue[i].state == QUEUE_INTACT)
			convert_entry(&u->lines, &u->queue[i].d);
	u->queue_count = 0;
	judgement_release(&u->judgement);
}
