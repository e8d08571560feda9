/*
 * Decides whether a file that no longer matches its checksum was edited or corrupted. These are the
 * rules in ckcheck-maintain(1) for a file whose record is known.
 *
 * A newer mtime normally indicates an edit. But `cp -r` gives every file a new mtime, so a corrupt
 * file in such a copy looks edited. The copy is recognized by its other files, which have newer
 * mtimes but unchanged contents. To count those files, zero a struct copy_evidence, call
 * copy_evidence_watch for each file that differs, and then call copy_evidence_count for all files.
 */
#ifndef CORE_ARCHIVE_CHANGE_H
#define CORE_ARCHIVE_CHANGE_H

#include <stdint.h>

#include "collections/map.h"
#include "core/archive/stamp.h"

/* The explanations for a mismatch. The first that applies is the result. */
enum change_kind : uint8_t {
	CHANGE_CORRUPTION, /* no process wrote the file; only this is repaired automatically */
	CHANGE_AFTER_FAILURE, /* this and the next two are doubtful */
	CHANGE_NOT_NEWER,
	CHANGE_IN_COPY,
	CHANGE_EDIT,
	CHANGE_COUNT
};

/* What reading a listed file has shown. */
enum copy_mark {
	MARK_TOUCHED = 1, /* a newer mtime and the same contents */
	MARK_CHANGED = 2, /* a newer mtime and different contents */
	MARK_REPLACED = 4, /* with either of those: a new or unknown inode */
	MARK_TIED = 8, /* the same contents, written in the same clock tick as the manifest */
	MARK_NEW = 16, /* not listed before this update, and therefore not counted */
	/* The following describe a chain of renames, and are no evidence of a copy. */
	MARK_WAITING = 32, /* the last update could not record its rename */
	MARK_BLOCKING = 64, /* it has failed, and keeps another file from taking its name */
	MARK_CARRIED = 128, /* it is a copy of such an entry that follows the damaged file */
	MARKS_OF_CHAIN = MARK_WAITING | MARK_BLOCKING | MARK_CARRIED
};

struct copy_counts {
	uint64_t found; /* files that exist, under their old name or a new one */
	uint64_t touched, touched_replaced, changed, changed_replaced, tied; /* see copy_mark */
};

struct copy_evidence {
	bool is_whole_tree; /* set by the caller: no update maintains the tree */
	struct copy_counts tree; /* private, like the fields below */
	struct map names; /* directory -> index in `directories` */
	struct copy_directory {
		struct copy_counts inside; /* the files directly in the directory */
		struct copy_counts below; /* those and the files in its subdirectories */
	} *directories;
	size_t cap;
};

struct change_facts {
	const char *path;
	uint64_t wall_ms;
	bool is_dependable; /* on this file system, every write changes the stamp */
	const struct copy_evidence *copies; /* if NULL, the result CHANGE_EDIT is provisional */
};

/* Judge a file by its current stamp (`now`) and its recorded one (`then`). */
enum change_kind change_judge(const struct change_facts *facts, const struct stamp *now,
			      const struct stamp *then);

/* Describe a kind other than CHANGE_EDIT, as the reason for the verdict FAILED. */
const char *change_reason(enum change_kind kind);

/*
 * Return the bit set of marks for a file that was read. `now` is its current stamp, and `then` its
 * recorded one.
 */
uint8_t copy_evidence_marks(const struct stamp *now, const struct stamp *then, bool is_changed,
			    uint64_t wall_ms);

/* Free the counts, and zero the struct. */
void copy_evidence_release(struct copy_evidence *e);

/* Keep separate counts for each directory above `path`. */
void copy_evidence_watch(struct copy_evidence *e, const char *path);

/* Count a listed file that exists at `path`. `marks` is 0 if it was not read. */
void copy_evidence_count(struct copy_evidence *e, const char *path, uint8_t marks);

#endif
