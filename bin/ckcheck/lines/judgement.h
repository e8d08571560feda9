/*
 * Connects the lines of an archive's manifest with the core that judges its files
 * (core/archive/archive.h). It gives the core only the entries that matter, so that the cost
 * depends on the number of changes, and supplies the facts that need system calls.
 *
 * The tag of a record is the index of its entry's first line, and that of a file the index of the
 * first line of its name, or ARCHIVE_NONE.
 */
#ifndef CKCHECK_LINES_JUDGEMENT_H
#define CKCHECK_LINES_JUDGEMENT_H

#include "core/archive/archive.h"
#include "bin/ckcheck/lines/difference.h"
#include "bin/ckcheck/lines/manifest_edit.h"

struct judgement {
	struct archive_case core;
	struct manifest_edit *lines;
	const struct subtree *tree; /* holds the files */
	struct copy_evidence copies;
	uint32_t *records; /* private, like the fields below: for each line, its record plus 1 */
	struct chains by_inode, by_twin; /* all loaded lines; each is built when it is needed */
	struct subtree_cursor cursor;
	struct arena arena;
	struct {
		uint64_t device;
		bool is_known, is_dependable;
	} last_disk;
};

/* Start with lines that have been loaded. Both they and `tree` are borrowed. */
void judgement_init(struct judgement *j, struct manifest_edit *lines, const struct subtree *tree);

/* Also accepts a zeroed struct. */
void judgement_release(struct judgement *j);

/* Return the record of the entry that has this line, or NULL if none has been added. */
struct archive_record *judgement_record_of(const struct judgement *j, size_t line);

/* Add the record of the entry that has this line, unless it exists, and return its index. */
uint32_t judgement_add_record(struct judgement *j, size_t line);

/* Add the records of the entries that are LINE_MISSING, have failed, were restored, or wait. */
void judgement_add_open_records(struct judgement *j);

/* Examine every listed file, and add the records of those too that are missing or have changed. */
void judgement_survey(struct judgement *j);

/* Note that the file of an entry matches it, if the entry has a record. */
void judgement_note_match(struct judgement *j, size_t line);

/*
 * Add a file, and return its index. A further line of the same entry only adds its digests. If
 * d->algs is 0 and `is_read` is false, the file is ARCHIVE_UNREAD.
 */
uint32_t judgement_add_file(struct judgement *j, const struct difference *d, bool is_read);

/* Return whether an update has recorded this very file, with these contents, under any name. */
bool judgement_has_recorded(struct judgement *j, const struct difference *d);

/* Call archive_judge_early for a file that is unlisted, or has d->matches_line. */
struct archive_observation judgement_judge_early(struct judgement *j, const struct difference *d);

/*
 * Count the evidence of a copy from the listed files, after judgement_survey and
 * judgement_note_match. With is_whole_tree, every file counts as copied.
 */
void judgement_count_copies(struct judgement *j, bool is_whole_tree);

/* Call archive_judge. */
void judgement_finish(struct judgement *j);

/* Call archive_overwrite for the file at the line's name, if there is one. */
uint32_t judgement_overwrite(struct judgement *j, size_t line);

/*
 * Return whether a match of this line proves nothing, because another program may have taken its
 * checksum from the damaged file of another entry.
 */
bool judgement_doubts_line(const struct manifest_edit *lines,
			   const struct manifest_edit_line *line);

#endif
