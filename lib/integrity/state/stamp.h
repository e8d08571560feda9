/*
 * Compares the metadata of a file with what it was when the file was last verified. This metadata
 * (size, mtime, ctime and inode) is called a stamp. A file whose stamp is unchanged has not been
 * written since, so `update` need not read it. Stamps are kept in the state file (state_file.h).
 */
#ifndef INTEGRITY_STATE_STAMP_H
#define INTEGRITY_STATE_STAMP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

#include "base/span.h"
#include "integrity/scan/file_access.h"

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
};

/* The mtime of a file, compared with the recorded one. */
enum stamp_age {
	STAMP_OLDER,
	STAMP_SAME, /* equal, or one is a rounded form of the other */
	STAMP_NEWER
};

/* Why a file no longer matches its checksum, as far as its stamp shows. */
enum change_kind {
	CHANGE_EDIT, /* a newer mtime, on a file that has not failed */
	CHANGE_CORRUPTION, /* the same mtime, ctime and inode, so no process wrote the file */
	/*
	 * The same or a rounded mtime, and the same or a smaller size, but another ctime or inode.
	 * This is corruption after a chmod or `cp -a`, or an edit that preserved the mtime.
	 */
	CHANGE_LIKELY_CORRUPTION,
	CHANGE_DOUBTFUL /* anything else: an older mtime, a file that grew, or no usable stamp */
};

/* Return the stamp for the result of stat(2). Its access is unknown. */
struct stamp stamp_of(const struct stat *st);

/* Return whether the stamp is a placeholder, of which at most mtime_ns is meaningful. */
bool stamp_is_none(const struct stamp *s);

/* Return whether all fields but the access are equal. */
bool stamp_equal(const struct stamp *a, const struct stamp *b);

/*
 * Return the stamp to record for a file that was read, given its stamp from before the read. A file
 * written within the last two seconds could be written again without a change in its timestamps, so
 * its ctime is cleared to force a reread. The size and mtime are kept, because they distinguish an
 * edit from corruption.
 */
struct stamp stamp_to_record(const struct stamp *before);

/*
 * Return the stamp to record for a file that failed verification. `now` is its current stamp, and
 * `then` its recorded one. The file is read again by every update, and never counts as edited,
 * because a later write may be a bad restore. A hash of `digest`, its current checksum, takes the
 * place of the ctime. The access remains that of `then`.
 */
struct stamp stamp_of_failed(const struct stamp *now, const struct stamp *then, struct span digest);

/* Return whether a recorded stamp was made by stamp_of_failed. */
bool stamp_has_failed(const struct stamp *s);

/* Return whether a recorded stamp was made by stamp_of_failed with this digest. */
bool stamp_has_failed_with(const struct stamp *s, struct span digest);

/* Return whether a recorded stamp is of a file that failed, was written again, and still failed. */
bool stamp_was_rewritten(const struct stamp *s);

/* Note in a stamp from stamp_of_failed that only metadata ties the file to its renamed entry. */
void stamp_set_guessed_move(struct stamp *s);

/* Return whether stamp_set_guessed_move was called since the file last matched. */
bool stamp_is_guessed_move(const struct stamp *s);

/* Return whether both stamps have a known access, with different owners. */
bool stamp_owners_differ(const struct stamp *a, const struct stamp *b);

/* Return whether stamp_of_failed has seen another owner since the file last matched. */
bool stamp_had_other_owner(const struct stamp *s);

/*
 * Compare a file's current mtime (`now`) with the recorded one (`then`). The ctime decides doubtful
 * cases, such as an mtime in the future.
 */
enum stamp_age stamp_age(const struct stamp *now, const struct stamp *then);

/*
 * Classify a file that does not match its checksum, from its current stamp (`now`) and the recorded
 * one (`then`). If `then` was made by stamp_of_failed, corruption is reported as
 * CHANGE_LIKELY_CORRUPTION, and a newer mtime as CHANGE_DOUBTFUL.
 */
enum change_kind change_classify(const struct stamp *now, const struct stamp *then);

/*
 * Like change_classify, for a file whose current checksum is `digest`. A file that has failed with
 * these contents before keeps its classification, even if it was touched or copied since.
 */
enum change_kind change_classify_contents(const struct stamp *now, const struct stamp *then,
					  struct span digest);

#endif
