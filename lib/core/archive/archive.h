/*
 * Decides which files of an archive are intact, new, renamed, edited or damaged. Every verb of
 * ckcheck gets its verdicts from here. The core reads no file and no clock.
 *
 * A "record" is what the archive knows of a name: its checksum, and the stamp that its file had
 * when it matched. A "file" is an observation of a file that is unlisted, or does not match the
 * record of its name (its "own" record). The caller adds only these files, the records that are
 * not simply intact, and the intact records that share an inode or mtime with one of the files.
 *
 * 1. A file is judged by the record that knows it, whatever has happened to the names (identify.h).
 *    With that record's checksum it is intact. Otherwise it is edited or damaged (change.h).
 * 2. A damaged file takes the checksum and the failure along, to a new name and to every hard link.
 * 3. A file that no other record knows is judged by its own. It is new if it has none, or if that
 *    record's file has been found elsewhere and this one is no edit of it.
 * 4. A failed record keeps its name until a file takes it along. The file at that name stays
 *    unrecorded, so the record of that file waits, and keeps its name too (hold.h).
 * 5. Accepting a name gives up the record of that name, but not the record of another file that has
 *    taken a failed name.
 */
#ifndef CORE_ARCHIVE_ARCHIVE_H
#define CORE_ARCHIVE_ARCHIVE_H

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "collections/chains.h"
#include "core/archive/change.h"

constexpr uint32_t ARCHIVE_NONE = UINT32_MAX; /* in place of the index of a record or a file */
constexpr unsigned ARCHIVE_CANDIDATES_MAX = 32; /* examined for one inode, mtime, name or sum */

/* What is at the name of a record. */
enum archive_place : uint8_t {
	PLACE_INTACT, /* a file with its checksum, or one that is assumed to have it */
	PLACE_TAKEN, /* a file that differs, or could not be read */
	PLACE_MISSING
};

/* What is to become of a record, apart from the verdict for the file at its name. */
enum archive_fate : uint8_t {
	FATE_KEEP,
	FATE_MOVE, /* its name is missing, and a file has taken it along */
	FATE_WAIT, /* it stays unchanged, because a failure blocks the move of its file */
	FATE_DAMAGED, /* without is_recording: its file is damaged, and has another name */
	FATE_FAIL /* it fails now, because its file is lost or may be a damaged one elsewhere */
};

/* What has been found of a record's file under other names. */
enum archive_trace : uint8_t {
	TRACE_NONE,
	TRACE_CHANGED, /* an edited or damaged version */
	TRACE_COPIED, /* an intact copy of a failed file, as from a backup */
	TRACE_VACATED /* the file itself, so that the record no longer needs its name */
};

struct archive_record {
	const char *name; /* borrowed, like the checksum */
	struct span checksum; /* the longest, if it has several */
	struct stamp stamp;
	uint64_t device; /* of the file at its name; needed only for PLACE_INTACT */
	uint32_t tag; /* for the caller */
	enum archive_place place;
	uint8_t marks; /* MARKS_OF_CHAIN; archive_judge replaces them with those to store */
	bool is_foreign; /* another program has added it, so its checksum may be that of damage */
	bool is_accepted; /* the user has named it */
	bool has_own_file; /* its name leads to its inode; archive_add_file sets this too */
	enum archive_fate fate; /* result */
	enum archive_trace trace; /* result */
	bool has_failed; /* private, like the fields below: before this run, or in it */
	bool is_blocked; /* its file is at the name of a record that is held */
	bool is_held; /* the file at its name cannot be recorded */
	uint32_t file; /* the file at its name, or ARCHIVE_NONE */
};

enum archive_acceptance : uint8_t {
	ACCEPT_NONE,
	ACCEPT_DIRECTORY, /* covers a file unless it has failed before, or looks corrupt */
	ACCEPT_NAME
};

enum archive_verdict : uint8_t {
	ARCHIVE_UNDECIDED,
	ARCHIVE_NEW,
	ARCHIVE_INTACT, /* it has the checksum of its origin */
	ARCHIVE_EDITED,
	ARCHIVE_DAMAGED,
	ARCHIVE_WAITING, /* it stays unrecorded, because its own record waits */
	ARCHIVE_UNREAD /* it has no checksums */
};

struct archive_observation {
	const char *name; /* borrowed, like the checksums */
	struct span checksums; /* for each algorithm, a byte with the size and then the digest */
	struct stamp stamp;
	uint64_t device;
	uint32_t tag; /* for the caller */
	uint32_t own; /* the record of its name, or ARCHIVE_NONE */
	uint32_t
		repaired; /* a record from which a repair removed these contents, or ARCHIVE_NONE */
	enum archive_acceptance acceptance;
	bool is_dependable; /* as in struct change_facts */
	bool has_line; /* it has no own record, but matches a line that was never verified */
	/* The results follow. */
	enum archive_verdict verdict;
	enum change_kind reason; /* what the metadata of an edited or damaged file indicates */
	bool is_covered; /* ACCEPT_DIRECTORY applies to it */
	bool is_move; /* it takes its origin along from a name that it no longer has */
	bool is_carried; /* the record that this damaged file takes along gets MARK_CARRIED */
	bool is_net_loss; /* it has overwritten a file, and no new one makes up for that */
	uint32_t origin; /* the record that knows it, unless that is its own; or ARCHIVE_NONE */
};

enum archive_key : uint8_t {
	ARCHIVE_BY_INODE,
	ARCHIVE_BY_TIME,
	ARCHIVE_BY_CHECKSUM,
	ARCHIVE_BY_NAME,
	ARCHIVE_BY_TWIN,
	ARCHIVE_BY_PERIOD,
	ARCHIVE_KEY_COUNT
};

/* All that one run judges. Set the fields up to `is_recording`, and zero the others. */
struct archive_case {
	/* Return a hash of a base name that its spellings on other systems share. */
	uint64_t (*hash_name)(const char *path);
	uint64_t wall_ms;
	const struct copy_evidence *copies; /* may be NULL */
	bool ignores_renames; /* the tree is a mere copy, so only own records count */
	bool is_recording; /* an update judges, so a file that has not been added is lost */
	struct archive_record *records;
	struct archive_observation *files;
	size_t record_count, file_count;
	size_t record_cap, file_cap; /* private, like the fields below */
	struct chains indexes[ARCHIVE_KEY_COUNT]; /* of the records */
	struct chains links; /* the files by inode */
	bool has_foreign_missing;
};

void archive_case_release(struct archive_case *a);

/* Add a copy of a record or a file, and return its index. A record has at most one own file. */
uint32_t archive_add_record(struct archive_case *a, const struct archive_record *record);
uint32_t archive_add_file(struct archive_case *a, const struct archive_observation *file);

/* Return whether one of the file's checksums is `checksum`. */
bool archive_has_checksum(const struct archive_observation *file, struct span checksum);

/*
 * Return whether a file that differs from the stamp `then` of its own record is certainly the file
 * of that record, so that change_judge alone can call it damaged.
 */
bool archive_is_in_place(const struct stamp *now, const struct stamp *then, uint64_t wall_ms);

/*
 * Give a verdict to each added file that shows no sign of a rename. Call this when all files with
 * own records, and all missing records, have been added. It is optional.
 */
void archive_judge_in_place(struct archive_case *a);

/*
 * After that, judge a file without an own record at once if no further file can change the result,
 * which saves adding it. That holds for a new file, and for an intact or unread one that has moved.
 * Otherwise, leave it ARCHIVE_UNDECIDED with a probable origin, or none. Its birth may be unknown.
 */
void archive_judge_early(struct archive_case *a, struct archive_observation *file);

/* Give each added file its verdict, and each record its fate and marks. Call this once. */
void archive_judge(struct archive_case *a);

/*
 * Return the stamp to store for a damaged file: in its own record if it has no origin, and else in
 * the copy of its origin that it takes along. `has_walked` says that the files of all records were
 * searched for under unlisted names too.
 */
struct stamp archive_failed_stamp(const struct archive_case *a,
				  const struct archive_observation *file, bool has_walked);

/*
 * Instead of judging, give FATE_FAIL to the other records whose file is the one with this index,
 * because a restore of its own record will overwrite it. Return one of them, or ARCHIVE_NONE.
 */
uint32_t archive_overwrite(struct archive_case *a, uint32_t file);

/* Return whether a record has failed, and keeps the file of another record from taking its name. */
bool archive_is_blocking(const struct archive_record *record);

#endif
