/*
 * Judges the files of an archive in three steps: it finds the record that knows each file
 * (identify.h), then the records that must keep their names (hold.h), and then the verdicts.
 */
#include "core/archive/archive.h"

#include "base/assert.h"
#include "base/mem.h"
#include "core/archive/accept.h"
#include "core/archive/hold.h"
#include "core/archive/identify.h"

#include "base/banned.h"

void archive_case_release(struct archive_case *a)
{
	for (unsigned kind = 0; kind < ARCHIVE_KEY_COUNT; kind++)
		chains_release(&a->indexes[kind]);
	chains_release(&a->links);
	mem_free(a->records);
	mem_free(a->files);
}

uint32_t archive_add_record(struct archive_case *a, const struct archive_record *record)
{
	struct archive_record *r;

	assert(a->record_count < ARCHIVE_NONE);
	a->records = mem_room(a->records, a->record_count, &a->record_cap, sizeof(*r));
	r = &a->records[a->record_count];
	*r = *record;
	r->has_failed = r->stamp.has_failed;
	r->file = ARCHIVE_NONE;
	a->has_foreign_missing |= r->is_foreign && r->place == PLACE_MISSING;
	return (uint32_t)a->record_count++;
}

uint32_t archive_add_file(struct archive_case *a, const struct archive_observation *file)
{
	const uint32_t index = (uint32_t)a->file_count;
	struct archive_observation *f;

	assert(a->file_count < ARCHIVE_NONE);
	a->files = mem_room(a->files, a->file_count, &a->file_cap, sizeof(*f));
	f = &a->files[a->file_count++];
	*f = *file;
	f->origin = ARCHIVE_NONE;
	f->verdict = f->checksums.len > 0 ? ARCHIVE_UNDECIDED : ARCHIVE_UNREAD;
	chains_add(&a->links, f->stamp.inode);
	if (f->own != ARCHIVE_NONE) {
		struct archive_record *own = &a->records[f->own];

		own->file = index;
		own->place = PLACE_TAKEN;
		own->has_own_file = identify_is_same(a, f, own);
	}
	return index;
}

/* --- Verdicts. */

/* Call a file that differs from its record edited or damaged. */
static void judge_change(struct archive_case *a, struct archive_observation *file)
{
	file->reason = identify_change(a, file, accept_record_of(a, file));
	file->is_covered = accept_is_covered(a, file);
	file->verdict = accept_leaves_damage(a, file) ? ARCHIVE_DAMAGED : ARCHIVE_EDITED;
}

static void judge_by_own(struct archive_case *a, struct archive_observation *file)
{
	file->origin = ARCHIVE_NONE;
	judge_change(a, file);
	a->records[file->own].has_failed |= file->verdict == ARCHIVE_DAMAGED;
}

/* Let a file that is recorded under its present name take its origin along. */
static void claim_origin(struct archive_case *a, struct archive_observation *file)
{
	struct archive_record *origin = &a->records[file->origin];
	const bool has_inode = file->stamp.inode == origin->stamp.inode;
	const bool is_link = origin->has_own_file && has_inode;
	/* A mere copy leaves the record to a file that waits for it. */
	const bool is_sought = origin->place == PLACE_MISSING && origin->fate != FATE_MOVE &&
			       (has_inode || !origin->is_blocked);

	/* Only a damaged file needs the record if that stays under its old name too. */
	if (file->verdict == ARCHIVE_DAMAGED)
		file->is_move = !is_link && file->origin != file->repaired;
	else
		file->is_move = is_sought;
	/* The names through which a damaged file passes after its first one do not stay failed. */
	file->is_carried = file->verdict == ARCHIVE_DAMAGED && file->is_move &&
			   (origin->marks & (MARK_BLOCKING | MARK_CARRIED)) != 0;
	if (is_sought)
		origin->fate = FATE_MOVE;
}

/*
 * Return whether an unknown file may take a listed name although it does not count as an edit,
 * because the record of that name has followed its file to another name.
 */
static bool is_name_free(struct archive_case *a, const struct archive_observation *file)
{
	const struct archive_record *own = &a->records[file->own];

	if (own->trace == TRACE_NONE || file->stamp.size == 0)
		return false;
	if (identify_has_time(a, &file->stamp) || identify_has_lost_time(a, &file->stamp))
		return false; /* it may be the damaged file of a displaced record */
	if (own->has_failed)
		return own->trace == TRACE_VACATED;
	if (stamp_age_at(&file->stamp, &own->stamp, a->wall_ms) != STAMP_OLDER)
		return false; /* it may be an edit, or part of a copy */
	return own->trace == TRACE_VACATED || file->stamp.inode != own->stamp.inode;
}

/* Give FATE_DAMAGED to the origin of a damaged file, and to the records of its other links. */
static void note_damage(struct archive_case *a, const struct archive_observation *file)
{
	struct archive_record *origin = &a->records[file->origin];
	struct chains_cursor cursor = identify_by_inode(a, file->stamp.inode);

	if (origin->fate != FATE_FAIL)
		origin->fate = FATE_DAMAGED;
	for (unsigned seen = 0; seen < ARCHIVE_CANDIDATES_MAX && chains_next(&cursor); seen++) {
		struct archive_record *r = &a->records[cursor.place];

		if (r->fate != FATE_FAIL && span_equal(r->checksum, origin->checksum) &&
		    identify_is_same(a, file, r))
			r->fate = FATE_DAMAGED;
	}
}

static void judge_by_origin(struct archive_case *a, struct archive_observation *file)
{
	const struct archive_record *origin = &a->records[file->origin];
	uint32_t foreign;

	if (archive_has_checksum(file, origin->checksum))
		file->verdict = ARCHIVE_INTACT;
	else
		judge_change(a, file);
	claim_origin(a, file);
	if (file->verdict == ARCHIVE_DAMAGED && !a->is_recording)
		note_damage(a, file);
	/* Another program may have listed the file under a name that it has left again. */
	foreign = identify_foreign(a, file);
	if (foreign != ARCHIVE_NONE && !origin->is_foreign)
		a->records[foreign].fate = FATE_MOVE;
}

static void judge_file(struct archive_case *a, struct archive_observation *file)
{
	const bool is_listed = file->own != ARCHIVE_NONE, is_known = file->origin != ARCHIVE_NONE;
	const bool is_held = is_listed && a->records[file->own].is_held;

	if (is_held && !a->records[file->own].has_failed)
		file->verdict = ARCHIVE_WAITING;
	else if (is_held || (is_listed && !is_known && !is_name_free(a, file)))
		judge_by_own(a, file);
	else if (is_known)
		judge_by_origin(a, file);
	else
		file->verdict = ARCHIVE_NEW;
}

/* --- Files whose verdicts do not depend on all others. */

bool archive_is_in_place(const struct stamp *now, const struct stamp *then, uint64_t wall_ms)
{
	return stamp_equal(now, then) || (!stamp_is_none(then) && now->inode == then->inode &&
					  stamp_age_at(now, then, wall_ms) == STAMP_SAME);
}

static bool may_have_moved(struct archive_case *a, const struct archive_observation *file)
{
	const struct archive_record *own = &a->records[file->own];
	const enum stamp_age age = stamp_age_at(&file->stamp, &own->stamp, a->wall_ms);

	if (a->ignores_renames || stamp_equal(&file->stamp, &own->stamp))
		return false;
	if (stamp_is_none(&own->stamp))
		return own
			->is_foreign; /* otherwise, no record has a stamp that could show a move */
	if (file->stamp.inode != own->stamp.inode || age == STAMP_OLDER)
		return true;
	if ((own->marks & MARK_WAITING) != 0)
		return true;
	/* `rsync --inplace` moves contents between inodes, and exFAT renumbers them at a mount. */
	if (age != STAMP_SAME && identify_has_time(a, &file->stamp))
		return true;
	return identify_file(a, file, /* is_early */ false).record != ARCHIVE_NONE;
}

void archive_judge_in_place(struct archive_case *a)
{
	for (size_t i = 0; i < a->file_count; i++) {
		struct archive_observation *file = &a->files[i];

		if (file->verdict == ARCHIVE_UNDECIDED && file->own != ARCHIVE_NONE &&
		    !may_have_moved(a, file))
			judge_by_own(a, file);
	}
}

/* Set the origin of a file, and note in that record what has been found. */
static void set_origin(struct archive_case *a, struct archive_observation *file, uint32_t index)
{
	struct archive_record *origin = &a->records[index];
	const bool has_inode = file->stamp.inode == origin->stamp.inode;
	enum archive_trace trace = TRACE_CHANGED;

	if (archive_has_checksum(file, origin->checksum))
		trace = !origin->stamp.has_failed || has_inode ? TRACE_VACATED : TRACE_COPIED;
	/* A carried record follows its damaged file, unless that has only gained a link. */
	if ((origin->marks & MARK_CARRIED) != 0 && has_inode && !origin->has_own_file)
		trace = TRACE_VACATED;
	if (trace > origin->trace)
		origin->trace = trace;
	/* The file that has replaced this one may have got the same ctime. */
	if (stamp_lacks_inode(&origin->stamp))
		origin->stamp.ctime_ns = 0;
	file->origin = index;
}

/* Return the record of a damaged hard link to the file, or ARCHIVE_NONE. */
static uint32_t find_damaged_link(struct archive_case *a, const struct archive_observation *file)
{
	struct chains_cursor cursor = chains_find(&a->links, file->stamp.inode);

	for (unsigned seen = 0; seen < ARCHIVE_CANDIDATES_MAX && chains_next(&cursor); seen++) {
		const struct archive_observation *link = &a->files[cursor.place];
		const struct archive_record *record = accept_record_of(a, link);

		if (link == file || link->stamp.inode != file->stamp.inode ||
		    link->device != file->device || !accept_leaves_damage(a, link))
			continue;
		/* A stranger at a failed name is no version of that name's file. */
		if (record->stamp.inode == file->stamp.inode ||
		    identify_keeps_mtime(a, link, record))
			return (uint32_t)(record - a->records);
	}
	return ARCHIVE_NONE;
}

void archive_judge_early(struct archive_case *a, struct archive_observation *file)
{
	const struct archive_match match = identify_file(a, file, /* is_early */ true);
	struct chains_cursor links = chains_find(&a->links, file->stamp.inode);
	const struct archive_record *origin;

	file->origin = match.record;
	file->verdict = file->checksums.len > 0 ? ARCHIVE_UNDECIDED : ARCHIVE_UNREAD;
	if (match.record == ARCHIVE_NONE) {
		if (file->verdict == ARCHIVE_UNDECIDED && !chains_next(&links))
			file->verdict = ARCHIVE_NEW;
		return;
	}
	origin = &a->records[match.record];
	if (file->verdict == ARCHIVE_UNREAD) {
		file->origin = ARCHIVE_NONE;
		if (!stamp_keeps_mtime(&file->stamp, &origin->stamp, a->wall_ms))
			return; /* the metadata does not show a mere rename */
	} else if (!archive_has_checksum(file, origin->checksum) || origin->place == PLACE_TAKEN ||
		   (origin->marks & MARK_WAITING) != 0 ||
		   identify_foreign(a, file) != ARCHIVE_NONE) {
		return;
	} else {
		file->verdict = ARCHIVE_INTACT;
	}
	set_origin(a, file, match.record);
	claim_origin(a, file);
}

/* --- All other files. */

/* Identify the remaining files for which there is a clue of at least this strength. */
static void identify_files(struct archive_case *a, enum archive_clue weakest)
{
	for (size_t i = 0; i < a->file_count; i++) {
		struct archive_observation *file = &a->files[i];
		struct archive_match match;

		if (file->verdict != ARCHIVE_UNDECIDED || file->origin != ARCHIVE_NONE)
			continue;
		match = identify_file(a, file, /* is_early */ false);
		if (match.clue >= weakest)
			set_origin(a, file, match.record);
	}
}

/* A file that fails under one name must not be recorded under another. */
static void identify_links(struct archive_case *a)
{
	for (size_t i = 0; i < a->file_count; i++) {
		struct archive_observation *file = &a->files[i];
		uint32_t record;

		if (file->verdict != ARCHIVE_UNDECIDED || file->origin != ARCHIVE_NONE)
			continue;
		if (file->own != ARCHIVE_NONE &&
		    (a->records[file->own].has_own_file ||
		     identify_keeps_mtime(a, file, &a->records[file->own])))
			continue;
		record = find_damaged_link(a, file);
		if (record != ARCHIVE_NONE && record != file->own)
			set_origin(a, file, record);
	}
}

/*
 * Return whether a file ends a chain of renames whose first name is now unused, as after
 * `mv 2 1; mv 3 2`. In a rotation, a new file takes that first name, and is an edit instead.
 */
static bool is_net_loss(const struct archive_case *a, const struct archive_observation *file)
{
	const struct archive_record *r = &a->records[file->own];

	if (r->trace != TRACE_NONE)
		return false; /* the chain does not end here */
	/* The limit ends the cycle of files that have swapped names. */
	for (size_t n = 0; n < a->file_count && hold_arrival(a, r) != nullptr; n++)
		r = hold_arrival(a, r);
	return r->place != PLACE_TAKEN;
}

/* Give a record its final fate, and the marks that the next run needs. */
static void conclude(const struct archive_case *a, struct archive_record *r)
{
	const bool is_edited =
		r->file != ARCHIVE_NONE && a->files[r->file].verdict == ARCHIVE_EDITED;
	uint8_t marks = r->has_failed ? r->marks & MARK_CARRIED : 0;

	if (r->is_held && r->has_failed) {
		marks |= r->marks & MARK_BLOCKING;
	} else if (r->is_held && r->fate == FATE_KEEP && !is_edited) {
		r->fate = FATE_WAIT;
		marks = MARK_WAITING;
	}
	r->marks = marks;
}

void archive_judge(struct archive_case *a)
{
	archive_judge_in_place(a);
	/* A record whose file has been found intact no longer knows other files by their mtimes. */
	identify_files(a, CLUE_CHECKSUM_AND_TIME);
	identify_files(a, CLUE_CHECKSUM);
	identify_files(a, CLUE_BARE_NAME);
	identify_links(a);
	for (size_t i = 0; i < a->file_count; i++)
		if (a->files[i].own != ARCHIVE_NONE)
			a->files[i].is_net_loss = is_net_loss(a, &a->files[i]);
	hold_records(a);
	for (size_t i = 0; i < a->file_count; i++)
		if (a->files[i].verdict == ARCHIVE_UNDECIDED)
			judge_file(a, &a->files[i]);
	for (size_t i = 0; i < a->record_count; i++)
		conclude(a, &a->records[i]);
}

/* Return whether the failed record of a name must keep the identity of its former file. */
static bool is_stranger(const struct archive_case *a, const struct archive_observation *file,
			bool has_walked)
{
	const struct archive_record *own = &a->records[file->own];
	const bool had_failed = own->stamp.has_failed || own->fate == FATE_FAIL;

	if (a->ignores_renames && !had_failed)
		return false;
	/* A later update can record the moves only if each record stays with its own file. */
	if (had_failed &&
	    (own->is_blocked || own->trace != TRACE_NONE || (own->marks & MARK_BLOCKING) != 0))
		return true;
	if (has_walked || stamp_is_none(&own->stamp) ||
	    stamp_identity(&file->stamp, &own->stamp, a->wall_ms) != IDENTITY_OTHER)
		return false;
	/* The record's file may have an unlisted name, unless this one is a copy of it. */
	if (had_failed && !a->ignores_renames && stamp_is_precise(&own->stamp))
		return true; /* a copy can be recognized by its mtime */
	if (had_failed)
		return file->stamp.size != own->stamp.size || !identify_keeps_mtime(a, file, own);
	return file->reason != CHANGE_IN_COPY && !identify_keeps_mtime(a, file, own);
}

struct stamp archive_failed_stamp(const struct archive_case *a,
				  const struct archive_observation *file, bool has_walked)
{
	const struct stamp *then = &accept_record_of(a, file)->stamp;
	struct stamp stamp = stamp_of_failed(&file->stamp, then);

	if (file->origin == ARCHIVE_NONE && is_stranger(a, file, has_walked)) {
		stamp.inode = then->inode;
		stamp.birth = then->birth;
		stamp.size = then->size;
		stamp.ctime_ns = has_walked ? then->ctime_ns : 0;
	}
	return stamp;
}
