/*
 * Indexes the records of an archive by their metadata, and rates how well each fits a file.
 *
 * The indexes only supply candidates, and each is built when it is first searched.
 */
#include "core/archive/identify.h"

#include "base/splitmix.h"
#include "codec/hash/xxh.h"

#include "base/banned.h"

struct search {
	struct archive_case *archive;
	const struct archive_observation *file;
	const struct archive_record *own; /* may be NULL */
	bool is_early;
	struct archive_match best;
	unsigned best_score;
};

/* --- The indexes. */

static uint64_t time_key(uint64_t size, uint64_t mtime_ns)
{
	return splitmix_of(size) ^ mtime_ns;
}

/* Return the number of the two-second period, the coarsest rounding, that contains the mtime. */
static int64_t period_of(const struct stamp *s)
{
	return (int64_t)s->mtime_ns / 2000000000;
}

/* Stands for any size in a key. */
static constexpr uint64_t any_size = UINT64_MAX;

/* Return whether the record has failed, now or since the last update. */
static bool has_had_failure(const struct archive_record *r)
{
	return r->stamp.has_failed || r->stamp.has_former_inode;
}

static bool is_indexed(const struct archive_record *r, enum archive_key kind)
{
	if (kind == ARCHIVE_BY_CHECKSUM)
		return r->place != PLACE_INTACT;
	if (kind == ARCHIVE_BY_NAME)
		return r->place == PLACE_MISSING;
	if (stamp_is_none(&r->stamp))
		return false;
	if (kind == ARCHIVE_BY_TWIN)
		return r->place != PLACE_MISSING && stamp_is_precise(&r->stamp);
	if (kind == ARCHIVE_BY_TIME && has_had_failure(r))
		return true;
	return kind == ARCHIVE_BY_INODE || r->place != PLACE_INTACT;
}

static uint64_t key_of(const struct archive_case *a, const struct archive_record *r,
		       enum archive_key kind)
{
	const struct stamp *s = &r->stamp;

	switch (kind) {
	case ARCHIVE_BY_TIME:
		return time_key(stamp_lacks_inode(s) && stamp_is_precise(s) ? any_size : s->size,
				s->mtime_ns);
	case ARCHIVE_BY_CHECKSUM:
		return xxh3(r->checksum, 0);
	case ARCHIVE_BY_NAME:
		return a->hash_name(r->name) ^ (stamp_is_none(s) ? any_size : s->size);
	case ARCHIVE_BY_TWIN:
		return a->hash_name(r->name) ^ s->mtime_ns;
	case ARCHIVE_BY_PERIOD:
		return (uint64_t)period_of(s);
	case ARCHIVE_BY_INODE:
	case ARCHIVE_KEY_COUNT:
		break;
	}
	return s->inode;
}

static struct chains_cursor find(struct archive_case *a, enum archive_key kind, uint64_t key)
{
	struct chains *index = &a->indexes[kind];

	while (index->count < a->record_count) {
		const struct archive_record *r = &a->records[index->count];

		if (is_indexed(r, kind))
			chains_add(index, key_of(a, r, kind));
		else
			chains_skip(index);
	}
	return chains_find(index, key);
}

struct chains_cursor identify_by_inode(struct archive_case *a, uint64_t inode)
{
	return find(a, ARCHIVE_BY_INODE, inode);
}

/* Return the checksum at offset *at of a file's checksums, and advance the offset. */
static struct span next_checksum(const struct archive_observation *file, size_t *at)
{
	const struct span checksum =
		span_of(file->checksums.data + *at + 1, (uint8_t)file->checksums.data[*at]);

	*at += 1 + checksum.len;
	return checksum;
}

bool archive_has_checksum(const struct archive_observation *file, struct span checksum)
{
	for (size_t at = 0; at < file->checksums.len;)
		if (span_equal(next_checksum(file, &at), checksum))
			return true;
	return false;
}

/* --- Comparing a file with one record. */

bool identify_keeps_mtime(const struct archive_case *a, const struct archive_observation *file,
			  const struct archive_record *record)
{
	return !stamp_is_none(&record->stamp) &&
	       stamp_age_at(&file->stamp, &record->stamp, a->wall_ms) == STAMP_SAME;
}

bool identify_is_same(const struct archive_case *a, const struct archive_observation *file,
		      const struct archive_record *record)
{
	return stamp_identity(&file->stamp, &record->stamp, a->wall_ms) == IDENTITY_SAME;
}

enum change_kind identify_change(const struct archive_case *a,
				 const struct archive_observation *file,
				 const struct archive_record *record)
{
	const struct change_facts facts = { .path = file->name,
					    .wall_ms = a->wall_ms,
					    .is_dependable = file->is_dependable,
					    .copies = a->copies };
	const bool is_own = file->own != ARCHIVE_NONE && record == &a->records[file->own];
	struct stamp then = record->stamp;

	if (is_own && record->fate == FATE_FAIL)
		then.has_failed = true;
	/* The name has been restored, but this is the file that had failed. */
	if (then.has_former_inode && identify_is_same(a, file, record))
		then.has_failed = true;
	return change_judge(&facts, &file->stamp, &then);
}

/* Return whether a file or a copy with the record's checksum has been found. */
static bool is_found_intact(const struct archive_record *r)
{
	return r->place == PLACE_INTACT || r->trace >= TRACE_COPIED;
}

/* Return whether a record can know a file with other contents by its inode. */
static bool knows_inode(const struct search *s, const struct archive_record *r)
{
	const struct stamp *now = &s->file->stamp, *then = &r->stamp;
	const uint64_t wall_ms = s->archive->wall_ms;
	const enum stamp_identity identity = stamp_identity(now, then, wall_ms);
	const enum stamp_age age = stamp_age_at(now, then, wall_ms);

	if (identity == IDENTITY_OTHER)
		return false;
	if (r->place == PLACE_INTACT && r->device != s->file->device)
		return false; /* two disks have the same inode number */
	if (age == STAMP_SAME)
		return true; /* with the recorded mtime, another size means damage */
	if (identity == IDENTITY_UNKNOWN && !s->is_early) /* which lacks the birth time */
		return false;
	/* A log that failed by becoming empty must not pass the failure to each rotated file. */
	if (stamp_is_emptied(then) && r->place != PLACE_MISSING)
		return false;
	/* The recorded mtime may be that of a copy that has taken the file's name. */
	if (then->may_have_former_inode && age == STAMP_OLDER)
		return true;
	/* Any other file that was renamed and edited is new. */
	return has_had_failure(r) || (r->marks & MARK_WAITING) != 0;
}

static bool knows_time(const struct search *s, const struct archive_record *r)
{
	const struct stamp *now = &s->file->stamp, *then = &r->stamp;
	const bool has_size = now->size == then->size, is_precise = stamp_is_precise(now);

	if (now->mtime_ns != then->mtime_ns)
		return false;
	if (is_found_intact(r)) /* a damaged version may have been copied aside before a restore */
		return has_had_failure(r) && has_size && is_precise;
	/* Without the inode, nothing else is left to recognize the file. */
	return stamp_lacks_inode(then) ? has_size || is_precise : has_size && is_precise;
}

static bool has_base_name(const struct search *s, const struct archive_record *r)
{
	return s->archive->hash_name(r->name) == s->archive->hash_name(s->file->name);
}

/* Return whether the file looks like that of a missing record, in another directory. */
static bool knows_name(const struct search *s, const struct archive_record *r)
{
	const enum stamp_age age = stamp_age_at(&s->file->stamp, &r->stamp, s->archive->wall_ms);

	if (r->place != PLACE_MISSING || !has_base_name(s, r))
		return false;
	if (age != STAMP_NEWER)
		return age == STAMP_SAME || stamp_is_none(&r->stamp);
	if (s->own != nullptr)
		return false; /* it is rather an edit of its own record */
	return s->is_early || identify_change(s->archive, s->file, r) != CHANGE_EDIT;
}

static bool is_twin(const struct search *s, const struct archive_record *r)
{
	const struct stamp *now = &s->file->stamp;

	return s->own == nullptr && r->place != PLACE_MISSING && stamp_is_precise(now) &&
	       now->mtime_ns == r->stamp.mtime_ns && now->size == r->stamp.size &&
	       has_base_name(s, r);
}

/* Rate a record whose checksum the file does not have. */
static enum archive_clue rate_metadata(const struct search *s, const struct archive_record *r)
{
	bool has_time;

	if (stamp_is_none(&r->stamp)) {
		const bool is_unlisted = s->own == nullptr && !s->file->has_line;
		const bool may_know = !r->is_foreign && r->trace == TRACE_NONE;

		return is_unlisted && may_know && knows_name(s, r) ? CLUE_BARE_NAME : CLUE_NONE;
	}
	if (stamp_owners_differ(&s->file->stamp, &r->stamp))
		return CLUE_NONE;
	if (knows_inode(s, r))
		return CLUE_INODE;
	has_time = knows_time(s, r);
	if (s->file->stamp.size == r->stamp.size && knows_name(s, r))
		return has_time ? CLUE_NAME_AND_TIME : CLUE_NAME;
	if (has_time)
		return CLUE_TIME;
	return is_twin(s, r) ? CLUE_TWIN : CLUE_NONE;
}

/* Rate a record whose checksum the file has. */
static enum archive_clue rate_contents(const struct search *s, const struct archive_record *r)
{
	const struct stamp *now = &s->file->stamp;
	const bool may_be_same = !stamp_is_none(&r->stamp) && !stamp_owners_differ(now, &r->stamp);
	const bool has_inode = may_be_same && now->inode == r->stamp.inode;

	if (r->is_foreign)
		return r->place == PLACE_MISSING && r->trace == TRACE_NONE ? CLUE_FOREIGN_CHECKSUM
									   : CLUE_NONE;
	if (s->own != nullptr && now->size == 0 &&
	    identify_keeps_mtime(s->archive, s->file, s->own))
		return CLUE_NONE; /* it may have been truncated, and would match any empty file */
	/* A listed name can get a file that is in its place only as a new hard link. */
	if (s->own != nullptr && r->place == PLACE_INTACT &&
	    (!has_inode || now->inode == s->own->stamp.inode))
		return CLUE_NONE;
	if (has_inode)
		return CLUE_CHECKSUM_AND_INODE;
	if (may_be_same && identify_keeps_mtime(s->archive, s->file, r))
		return CLUE_CHECKSUM_AND_TIME;
	if (s->own != nullptr)
		return now->size > 0 && !is_found_intact(r) ? CLUE_CHECKSUM : CLUE_NONE;
	return r->place == PLACE_INTACT ? CLUE_NONE : CLUE_CHECKSUM;
}

/* --- Searching. */

static void consider(struct search *s, uint32_t index, enum archive_clue clue)
{
	const struct archive_record *r = &s->archive->records[index];
	unsigned score = clue;

	/* A carried record outweighs the one from which it was copied. */
	score = 2 * score + ((r->marks & MARK_CARRIED) != 0 ? 1 : 0);
	/* Among identical files, each should get a record of its own, and first a missing one. */
	score = 2 * score + (r->place != PLACE_INTACT && r->trace == TRACE_NONE ? 1 : 0);
	score = 2 * score + (r->place == PLACE_MISSING ? 1 : 0);
	if (clue != CLUE_NONE && score > s->best_score) {
		s->best = (struct archive_match){ .record = index, .clue = clue };
		s->best_score = score;
	}
}

/*
 * Move past a candidate, and return 1 if it counts toward the limit. In a long chain, the records
 * that have been found would hide the others, so they are dropped instead.
 */
static unsigned pass(struct chains_cursor *cursor, const struct archive_record *r, unsigned seen)
{
	if (seen < ARCHIVE_CANDIDATES_MAX / 2 || r->trace == TRACE_NONE)
		return 1;
	chains_drop(cursor);
	return 0;
}

static void search_index(struct search *s, enum archive_key kind, uint64_t key)
{
	struct chains_cursor cursor = find(s->archive, kind, key);

	for (unsigned seen = 0; seen < ARCHIVE_CANDIDATES_MAX && chains_next(&cursor);) {
		const struct archive_record *r = &s->archive->records[cursor.place];

		if (r != s->own)
			consider(s, cursor.place,
				 archive_has_checksum(s->file, r->checksum) ? rate_contents(s, r)
									    : rate_metadata(s, r));
		seen += pass(&cursor, r, seen);
	}
}

static void search_all_keys(struct search *s)
{
	const struct archive_observation *file = s->file;
	const struct stamp *now = &file->stamp;
	uint64_t name;

	search_index(s, ARCHIVE_BY_INODE, now->inode);
	if (s->best.clue == CLUE_CHECKSUM_AND_INODE)
		return;
	search_index(s, ARCHIVE_BY_TIME, time_key(now->size, now->mtime_ns));
	search_index(s, ARCHIVE_BY_TIME, time_key(any_size, now->mtime_ns));
	for (size_t at = 0; at < file->checksums.len;)
		search_index(s, ARCHIVE_BY_CHECKSUM, xxh3(next_checksum(file, &at), 0));
	if (file->repaired != ARCHIVE_NONE)
		consider(s, file->repaired, CLUE_REPAIRED);
	if (s->best.clue >= CLUE_CHECKSUM)
		return;
	name = s->archive->hash_name(file->name);
	search_index(s, ARCHIVE_BY_NAME, name ^ now->size);
	search_index(s, ARCHIVE_BY_NAME, name ^ any_size);
	if (s->own == nullptr)
		search_index(s, ARCHIVE_BY_TWIN, name ^ now->mtime_ns);
}

static bool is_sought(const struct archive_record *r)
{
	return r->place == PLACE_MISSING && r->trace == TRACE_NONE && r->fate == FATE_KEEP;
}

/* Return a missing record with the file's checksum that no file has taken, or ARCHIVE_NONE. */
static uint32_t find_missing(struct archive_case *a, const struct archive_observation *file,
			     bool is_foreign)
{
	for (size_t at = 0; at < file->checksums.len;) {
		const struct span checksum = next_checksum(file, &at);
		struct chains_cursor cursor = find(a, ARCHIVE_BY_CHECKSUM, xxh3(checksum, 0));

		for (unsigned seen = 0; seen < ARCHIVE_CANDIDATES_MAX && chains_next(&cursor);) {
			const struct archive_record *r = &a->records[cursor.place];

			if (is_sought(r) && r->is_foreign == is_foreign &&
			    span_equal(r->checksum, checksum))
				return cursor.place;
			seen += pass(&cursor, r, seen);
		}
	}
	return ARCHIVE_NONE;
}

/* An intact file whose record needs it no longer may stand in for a missing duplicate. */
static struct archive_match prefer_missing(struct archive_case *a,
					   const struct archive_observation *file,
					   struct archive_match match)
{
	const struct archive_record *r = &a->records[match.record];
	uint32_t missing;

	if (!is_found_intact(r) || !archive_has_checksum(file, r->checksum))
		return match;
	missing = find_missing(a, file, /* is_foreign */ false);
	if (missing == ARCHIVE_NONE)
		return match;
	return (struct archive_match){ .record = missing, .clue = CLUE_CHECKSUM };
}

struct archive_match identify_file(struct archive_case *a, const struct archive_observation *file,
				   bool is_early)
{
	const struct archive_match none = { .record = ARCHIVE_NONE };
	struct search s = { .archive = a,
			    .file = file,
			    .own = file->own == ARCHIVE_NONE ? nullptr : &a->records[file->own],
			    .is_early = is_early,
			    .best = none };

	if (a->record_count > 0)
		search_all_keys(&s);
	if (s.own == nullptr)
		return s.best.clue == CLUE_NONE ? none : prefer_missing(a, file, s.best);
	if (s.best.clue >= CLUE_CHECKSUM_AND_TIME)
		return s.best;
	if (s.best.record == file->own || identify_keeps_mtime(a, file, s.own))
		return none;
	if (s.best.clue == CLUE_INODE && identify_is_same(a, file, s.own))
		return none; /* the two records are those of hard links */
	return s.best;
}

uint32_t identify_foreign(struct archive_case *a, const struct archive_observation *file)
{
	return a->has_foreign_missing ? find_missing(a, file, /* is_foreign */ true) : ARCHIVE_NONE;
}

bool identify_has_time(struct archive_case *a, const struct stamp *now)
{
	struct chains_cursor sized = find(a, ARCHIVE_BY_TIME, time_key(now->size, now->mtime_ns));
	struct chains_cursor unsized = find(a, ARCHIVE_BY_TIME, time_key(any_size, now->mtime_ns));

	return chains_next(&sized) || chains_next(&unsized);
}

bool identify_has_lost_time(struct archive_case *a, const struct stamp *now)
{
	unsigned seen = 0;

	/* Rounding may have moved the mtime into an adjacent period. */
	for (int64_t period = period_of(now) - 1; period <= period_of(now) + 1; period++) {
		struct chains_cursor cursor = find(a, ARCHIVE_BY_PERIOD, (uint64_t)period);

		while (chains_next(&cursor)) {
			const struct archive_record *r = &a->records[cursor.place];

			if (r->trace == TRACE_VACATED)
				chains_drop(&cursor);
			else if (++seen > ARCHIVE_CANDIDATES_MAX ||
				 stamp_age_at(now, &r->stamp, a->wall_ms) == STAMP_SAME)
				return true;
		}
	}
	return false;
}
