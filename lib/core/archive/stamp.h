/*
 * Compares the metadata of a file with what it was when the file was last verified. This metadata
 * (size, mtime, ctime and inode) is called a stamp. A file whose stamp is unchanged has not been
 * written since, so `update` need not read it. An archive keeps the stamps in its state file.
 */
#ifndef CORE_ARCHIVE_STAMP_H
#define CORE_ARCHIVE_STAMP_H

#include <stdint.h>

struct file_access {
	uint32_t uid, gid;
	uint16_t mode; /* the type and the plain mode (os/fs/permissions.h); 0 if unknown */
	uint8_t acl_rights; /* the most that an ACL grants to any user but the owner, from 0 to 7 */
};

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
	/* A hash of the file's birth time, or 0 if that is unknown. */
	uint32_t birth;
	/* In a recorded stamp, these describe what has happened since the file last matched. */
	bool has_failed; /* it was found to differ or to be unreadable, and was not edited */
	bool had_other_owner; /* it belonged to another user when it failed */
	/*
	 * The file has replaced a failed one since the last update. `inode` and `birth` are still
	 * those of the failed file, so that the update can recognize it under another name.
	 */
	bool has_former_inode;
	/*
	 * The file has replaced a good one since the last update, and `inode` and `birth` may still
	 * be those of that file. Only an update can tell what has become of it.
	 */
	bool may_have_former_inode;
};

/* The mtime of a file, compared with the recorded one. */
enum stamp_age {
	STAMP_OLDER,
	STAMP_SAME, /* equal, or one is a rounded form of the other */
	STAMP_NEWER
};

/* Return whether the stamp is a placeholder, of which at most mtime_ns is meaningful. */
bool stamp_is_none(const struct stamp *s);

/* Return whether a recorded stamp may have the inode of a former file. */
bool stamp_lacks_inode(const struct stamp *s);

/* Return whether the size, mtime, ctime and inode are equal. A former inode is ignored. */
bool stamp_equal(const struct stamp *a, const struct stamp *b);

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
bool stamp_keeps_mtime(const struct stamp *now, const struct stamp *then, uint64_t wall_ms);

/* Return whether both stamps have a known access, with different owners. */
bool stamp_owners_differ(const struct stamp *a, const struct stamp *b);

/*
 * Compare a file's current mtime (`now`) with the recorded one (`then`). The ctime and wall_ms
 * decide doubtful cases, such as an mtime in the future.
 */
enum stamp_age stamp_age_at(const struct stamp *now, const struct stamp *then, uint64_t wall_ms);

/* Return whether the mtime is so precise that unrelated files are unlikely to share it. */
bool stamp_is_precise(const struct stamp *s);

enum stamp_identity : uint8_t {
	IDENTITY_OTHER,
	IDENTITY_UNKNOWN, /* the file was edited, or its inode reused; no birth time tells which */
	IDENTITY_SAME
};

/*
 * Return whether `now` is a stamp of the file that `then` has recorded. An inode number alone
 * proves nothing, because that of a deleted file is reused at once. It identifies a file together
 * with an equal birth time. An equal size and mtime are accepted instead, because some file systems
 * have no birth times, and overlayfs changes them in a rename.
 */
enum stamp_identity stamp_identity(const struct stamp *now, const struct stamp *then,
				   uint64_t wall_ms);

#endif
