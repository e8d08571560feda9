/*
 * Detects that files were touched, or copied without their modification times as by `cp -r`.
 *
 * In such a copy a corrupt file looks edited: it has new contents and a newer mtime. The other
 * files give the copy away, because they have newer mtimes and unchanged contents. They are counted
 * for the whole tree, and for each directory above a file that differs.
 *
 * Zero-initialize the struct. Call copy_evidence_watch for each file that differs, then
 * copy_evidence_count for all files, and then copy_evidence_explains.
 */
#ifndef INTEGRITY_UPDATE_COPY_EVIDENCE_H
#define INTEGRITY_UPDATE_COPY_EVIDENCE_H

#include <stdbool.h>
#include <stdint.h>

#include "collections/map.h"
#include "integrity/state/stamp.h"

/* What reading a listed file has shown. */
enum copy_mark {
	MARK_TOUCHED = 1, /* a newer mtime and the same contents */
	MARK_CHANGED = 2, /* a newer mtime and different contents */
	MARK_REPLACED = 4, /* with either of those: a new or unknown inode */
	MARK_TIED = 8, /* the same contents, written in the same clock tick as the manifest */
	MARK_NEW = 16 /* not listed before this update, and therefore not counted */
};

struct copy_counts {
	uint64_t found; /* files that exist, under their old name or a new one */
	uint64_t touched, touched_replaced, changed, changed_replaced, tied; /* see copy_mark */
};

struct copy_evidence {
	struct copy_counts tree; /* private, like the other fields */
	struct map names; /* directory -> index in `directories` */
	struct copy_directory {
		struct copy_counts inside; /* the files directly in the directory */
		struct copy_counts below; /* those and the files in its subdirectories */
	} *directories;
	size_t cap;
};

/*
 * Return the bit set of marks for a file that was read. `now` is its current stamp, and `then` its
 * recorded one.
 */
uint8_t copy_evidence_marks(const struct stamp *now, const struct stamp *then, bool is_changed);

/* Free the counts. The struct can be used again. */
void copy_evidence_release(struct copy_evidence *e);

/* Keep separate counts for each directory above `path`. */
void copy_evidence_watch(struct copy_evidence *e, const char *path);

/* Count a listed file that exists at `path`. `marks` is 0 if it was not read. */
void copy_evidence_count(struct copy_evidence *e, const char *path, uint8_t marks);

/*
 * Return whether a copy can explain the newer mtime of the file at `path`, which then does not
 * prove an edit. `now` is its current stamp, and `then` its recorded one.
 */
bool copy_evidence_explains(const struct copy_evidence *e, const char *path,
			    const struct stamp *now, const struct stamp *then);

#endif
