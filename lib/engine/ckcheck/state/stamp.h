/*
 * Compares the metadata of a file with what it was when the file was last verified. This metadata
 * (size, mtime, ctime and inode) is called a stamp. A file whose stamp is unchanged has not been
 * written since, so `update` need not read it. Stamps are kept in the state file (state_file.h).
 */
#ifndef ENGINE_CKCHECK_STATE_STAMP_H
#define ENGINE_CKCHECK_STATE_STAMP_H

#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

#include "engine/ckcheck/scan/file_access.h"
#include "engine/ckcheck/scan/subtree.h"

/*
 * For a file that has never been read, only mtime_ns is set (see stamp_is_none). It then holds
 * the mtime of the manifest in which the file's line was first seen.
 */
struct stamp {
	uint64_t size, mtime_ns, ctime_ns, inode;
	/*
	 * In a recorded stamp, the access of the file that last matched the checksum. It comes from
	 * the descriptor that was read, because a path may have named another file meanwhile.
	 */
	struct file_access access;
	/* In a recorded stamp, a hash of the file's birth time (lines/line_birth.h), or 0. */
	uint32_t birth;
	/* In a recorded stamp, these describe what has happened since the file last matched. */
	bool has_failed; /* it was found to differ or to be unreadable, and was not edited */
	bool had_other_owner; /* it belonged to another user when it failed */
	/*
	 * The file has replaced a failed one since the last update. `inode` and `birth` are still
	 * those of the failed file, so that the update can recognize it under another name.
	 */
	bool has_former_inode;
};

/* The mtime of a file, compared with the recorded one. */
enum stamp_age {
	STAMP_OLDER,
	STAMP_SAME, /* equal, or one is a rounded form of the other */
	STAMP_NEWER
};

/* Return the stamp for the result of stat(2). Its access is unknown. */
struct stamp stamp_of(const struct stat *st);

/* Return whether the stamp is a placeholder, of which at most mtime_ns is meaningful. */
bool stamp_is_none(const struct stamp *s);

/* Return whether the size, mtime, ctime and inode are equal. A former inode is ignored. */
bool stamp_equal(const struct stamp *a, const struct stamp *b);

/*
 * Return whether the file system of a file is known to have a real ctime and stable inode numbers.
 * On others, such as FAT, SMB and FUSE, a write may leave a stamp unchanged.
 */
bool stamp_is_dependable(const struct subtree *tree, const char *path);

/* Return whether a recorded stamp is that of a file that has been empty during its failure. */
bool stamp_is_emptied(const struct stamp *s);

/*
 * Return the stamp to record for a file that failed verification. `now` is its current stamp, and
 * `then` its recorded one. The result follows the file, so that a later rename is recognized. It
 * keeps the mtime and access of `then`, and has a ctime only while the file is unchanged since it
 * matched. Once its size is 0, it stays 0.
 */
struct stamp stamp_of_failed(const struct stamp *now, const struct stamp *then);

/*
 * Return whether the file has kept its mtime, and has not grown. Corruption looks like that, also
 * after a chmod or `cp -a`.
 */
bool stamp_keeps_mtime(const struct stamp *now, const struct stamp *then);

/* Return whether both stamps have a known access, with different owners. */
bool stamp_owners_differ(const struct stamp *a, const struct stamp *b);

/*
 * Compare a file's current mtime (`now`) with the recorded one (`then`). The ctime and the clock
 * decide doubtful cases, such as an mtime in the future.
 */
enum stamp_age stamp_age(const struct stamp *now, const struct stamp *then);

#endif
