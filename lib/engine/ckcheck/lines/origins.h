/*
 * Finds the old manifest entry of a renamed file by its metadata. A file that was both corrupted
 * and renamed cannot be found by its checksum, and would otherwise be recorded as a new file.
 *
 * The candidates are the entries whose file is missing, or whose name now has other contents.
 */
#ifndef ENGINE_CKCHECK_LINES_ORIGINS_H
#define ENGINE_CKCHECK_LINES_ORIGINS_H

#include <stddef.h>

#include "collections/map.h"
#include "engine/ckcheck/lines/difference.h"
#include "engine/ckcheck/lines/manifest_edit.h"
#include "engine/ckcheck/state/change.h"

struct origin {
	size_t line; /* index of the entry's first line */
	struct stamp stamp; /* as it was recorded */
	bool is_superseded; /* see origins_add_superseded */
};

struct origin_link {
	size_t item;
	uint64_t next;
};

struct origins {
	const struct manifest_edit *lines; /* private, like the other fields */
	struct map chains; /* key -> number of its first link; links are numbered from 1 */
	struct origin *items;
	struct origin_link *links;
	size_t count, cap, link_count, link_cap;
	size_t digest_count; /* the first digest_count items are indexed by checksum */
	size_t name_count; /* likewise, by base name */
	size_t period_count; /* likewise, by approximate mtime */
	/* All lines by base name and mtime. A link is a line's index plus 1; 0 ends a list. */
	struct {
		uint32_t *buckets, *next;
		size_t count;
	} listed;
};

/* Start an empty index. `lines` must outlive it. */
void origins_init(struct origins *o, const struct manifest_edit *lines);
void origins_release(struct origins *o);

/* Add the entry whose first line has this index. Invalidates earlier results of origins_find. */
void origins_add(struct origins *o, size_t line);

/*
 * Like origins_add, for a caller outside an update, and only if the entry's name may no longer lead
 * to its recorded file. Return whether it was added. `lines` are those of origins_init, and must
 * have a tree. If the name is gone, the line becomes LINE_MISSING.
 */
bool origins_add_if_displaced(struct origins *o, struct manifest_edit *lines, size_t line);

/*
 * Return the entry that most likely describes the file at `path`, or NULL. `now` is the current
 * stamp of that file. A file matches by:
 *
 * - its inode and mtime, or its identity (lines/line_identity.h) if origins_follows_edits;
 * - its size and an mtime that is precise enough to be unique;
 * - its mtime, and its size unless that mtime is so precise, if the entry has_former_inode;
 * - its base name and size, if the mtime is unchanged, `copies` explains it, or the entry has
 *   failed before.
 *
 * A file with another owner never matches, because any user can imitate that metadata.
 *
 * If `copies` is NULL, any newer mtime counts as explained. The size is not compared for an entry
 * without a stamp. The search is best effort: it examines at most 32 entries for each inode, mtime
 * or name.
 */
const struct origin *origins_find(struct origins *o, const char *path, const struct stamp *now,
				  const struct copy_evidence *copies);

/*
 * Return whether the entry's file is recognized under another name even after an edit, because the
 * entry has failed, waits, or has the inode of a failed file. Any other file that was renamed and
 * edited is recorded as new.
 */
bool origins_follows_edits(const struct origins *o, const struct origin *item);

/* Like origins_add, for an entry to which the file at `path` is known to belong. Return it. */
const struct origin *origins_assign(struct origins *o, size_t line, const char *path);

/* Return the entry that origins_assign has added for `path`, or NULL. */
const struct origin *origins_find_assigned(const struct origins *o, const char *path);

/*
 * Like origins_add, for an entry whose name now has an intact copy of its file. Call this before
 * the entry gets the stamp of that copy. Only origins_find_superseded returns such an entry.
 */
void origins_add_superseded(struct origins *o, size_t line);

/* Return such an entry of which this file is the damaged original, or NULL. Examine at most 32. */
const struct origin *origins_find_superseded(const struct origins *o, const struct difference *d);

/* Return an entry that has the checksum and mtime of the file, or NULL. At most 32 are examined. */
const struct origin *origins_find_intact(struct origins *o, const struct difference *d);

/* Return an entry whose name is another hard link to the file, or NULL. At most 32 are examined. */
const struct origin *origins_find_link(const struct origins *o, const struct difference *d);

/* Return whether an entry has exactly this size and mtime, however coarse the mtime is. */
bool origins_has_time(const struct origins *o, const struct stamp *now);

/*
 * Return whether an entry whose file has not been found intact has this mtime, which may have been
 * rounded. Also return true if more than 32 entries have a similar one.
 */
bool origins_has_lost_time(struct origins *o, const struct stamp *now);

/*
 * Search the whole manifest for an entry of which an unlisted file is a damaged snapshot. The two
 * have the same base name, owner, size and precise mtime, and no such entry has the file's
 * checksum. Add that entry and return it, or return NULL. At most 32 entries are examined.
 * Invalidates earlier results of origins_find.
 */
const struct origin *origins_add_original(struct origins *o, const struct difference *d);

#endif
