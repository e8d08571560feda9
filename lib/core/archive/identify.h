/*
 * Finds the record that knows a file of an archive, whatever its name is now.
 *
 * The search is best effort, because it examines at most ARCHIVE_CANDIDATES_MAX records for each
 * key. A record never knows a damaged file of another owner, because any user can imitate metadata.
 */
#ifndef CORE_ARCHIVE_IDENTIFY_H
#define CORE_ARCHIVE_IDENTIFY_H

#include "core/archive/archive.h"

/* Why a record may be that of a file, from the weakest reason to the strongest. */
enum archive_clue : uint8_t {
	CLUE_NONE,
	CLUE_BARE_NAME, /* the base name of a missing file that was never read */
	CLUE_FOREIGN_CHECKSUM, /* the checksum that another program has listed for a missing file */
	CLUE_TWIN, /* the base name, size and precise mtime of an existing file, as in a snapshot */
	CLUE_TIME, /* the size and precise mtime of a file that has failed, or is not in place */
	CLUE_NAME, /* the base name and size of a missing file, and no sign of an edit */
	CLUE_NAME_AND_TIME,
	CLUE_CHECKSUM, /* the checksum of a file that is not in its place */
	CLUE_INODE, /* the inode, and the mtime unless the record follows edits */
	CLUE_REPAIRED, /* the contents that a repair has replaced */
	/* The file's own record ranks here if it has the file's mtime. */
	CLUE_CHECKSUM_AND_TIME,
	CLUE_CHECKSUM_AND_INODE
};

struct archive_match {
	uint32_t record; /* ARCHIVE_NONE if the file is new, or belongs to its own record */
	enum archive_clue clue;
};

/* With `is_early`, the evidence of a copy is incomplete, and is assumed to explain any mtime. */
struct archive_match identify_file(struct archive_case *a, const struct archive_observation *file,
				   bool is_early);

/* Return a foreign record that is missing and has the file's checksum, or ARCHIVE_NONE. */
uint32_t identify_foreign(struct archive_case *a, const struct archive_observation *file);

/* Return whether a record that is not in its place has the size and mtime of this stamp. */
bool identify_has_time(struct archive_case *a, const struct stamp *now);

/*
 * Return whether a record whose file has not been found intact has this mtime, which may have been
 * rounded. Also return true if too many records have a similar one.
 */
bool identify_has_lost_time(struct archive_case *a, const struct stamp *now);

/* Start a search for the records that have this inode. */
struct chains_cursor identify_by_inode(struct archive_case *a, uint64_t inode);

/* Return whether the file has the mtime of a record that has a stamp. */
bool identify_keeps_mtime(const struct archive_case *a, const struct archive_observation *file,
			  const struct archive_record *record);

/* Return whether the file is certainly the one that the record's stamp describes. */
bool identify_is_same(const struct archive_case *a, const struct archive_observation *file,
		      const struct archive_record *record);

/* Judge a file that differs from a record, without regard to what the user has accepted. */
enum change_kind identify_change(const struct archive_case *a,
				 const struct archive_observation *file,
				 const struct archive_record *record);

#endif
