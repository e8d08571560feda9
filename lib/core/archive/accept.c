/*
 * Applies the paths that the user has accepted to the files of an archive.
 */
#include "core/archive/accept.h"

#include "core/archive/identify.h"

#include "base/banned.h"

struct archive_record *accept_record_of(const struct archive_case *a,
					const struct archive_observation *file)
{
	const uint32_t index = file->origin != ARCHIVE_NONE ? file->origin : file->own;

	return index == ARCHIVE_NONE ? nullptr : &a->records[index];
}

bool accept_is_covered(const struct archive_case *a, const struct archive_observation *file)
{
	const struct archive_record *record = accept_record_of(a, file);

	return file->acceptance == ACCEPT_DIRECTORY &&
	       identify_change(a, file, record) != CHANGE_AFTER_FAILURE &&
	       !record->stamp.has_failed &&
	       !stamp_keeps_mtime(&file->stamp, &record->stamp, a->wall_ms);
}

static bool has_named_link(struct archive_case *a, const struct archive_observation *file)
{
	struct chains_cursor cursor = chains_find(&a->links, file->stamp.inode);

	for (unsigned seen = 0; seen < ARCHIVE_CANDIDATES_MAX && chains_next(&cursor); seen++) {
		const struct archive_observation *link = &a->files[cursor.place];

		if (link == file || link->own == ARCHIVE_NONE || link->acceptance != ACCEPT_NAME)
			continue;
		if (link->device == file->device &&
		    identify_is_same(a, file, &a->records[link->own]))
			return true;
	}
	return false;
}

/* Accepting a failed name gives up that name's checksum, but says nothing about another file. */
static bool is_named(struct archive_case *a, const struct archive_observation *file)
{
	const struct archive_record *own;

	if (file->acceptance != ACCEPT_NAME)
		return false;
	if (file->own == ARCHIVE_NONE)
		return true;
	own = &a->records[file->own];
	if (own->is_held)
		return false; /* the record's own file still needs the checksum */
	if (file->origin == ARCHIVE_NONE || !own->has_failed)
		return true;
	return identify_is_same(a, file, own) || has_named_link(a, file);
}

bool accept_leaves_damage(struct archive_case *a, const struct archive_observation *file)
{
	const struct archive_record *record = accept_record_of(a, file);

	if (record == nullptr || file->checksums.len == 0)
		return false;
	if (file->origin != ARCHIVE_NONE && archive_has_checksum(file, record->checksum))
		return false;
	return identify_change(a, file, record) != CHANGE_EDIT && !is_named(a, file) &&
	       !accept_is_covered(a, file);
}
