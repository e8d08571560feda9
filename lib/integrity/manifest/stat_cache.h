/*
 * Caches the metadata of each file at the time its manifest line was verified. This metadata (size,
 * mtime, ctime and inode) is called a stamp. A file whose stamp is unchanged has not been written
 * since, so `update` need not read it.
 *
 * The cache is a file next to the manifest. It is keyed by a hash of the whole manifest line, so
 * editing a line invalidates its stamp. Without the cache, mtimes are compared with the manifest's,
 * and a corrupt file that was renamed is recognized only by its base name.
 */
#ifndef INTEGRITY_MANIFEST_STAT_CACHE_H
#define INTEGRITY_MANIFEST_STAT_CACHE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

#include "base/span.h"
#include "os/out.h"

/* The first bytes of a cache file. */
#define STAT_CACHE_HEAD "algorithm\t"

/*
 * For a file that has never been read, only mtime_ns is set (see stamp_is_none). It then holds
 * the mtime of the manifest in which the file's line was first seen.
 */
struct stamp {
	uint64_t size, mtime_ns, ctime_ns, inode;
};

/* The mtime of a file, compared with the recorded one. */
enum stamp_age {
	STAMP_OLDER,
	STAMP_SAME, /* equal, or one is a rounded form of the other */
	STAMP_NEWER
};

/*
 * Counts of the files with a newer mtime and unchanged contents (see copy_evidence.h). They are
 * saved in the cache so that the next update can continue an interrupted one.
 */
struct stamp_counts {
	uint64_t touched;
	uint64_t replaced; /* the subset that has a new or unknown inode */
};

/* Why a file no longer matches its checksum, as far as its stamp shows. */
enum change_kind {
	CHANGE_EDIT, /* a newer mtime */
	CHANGE_CORRUPTION, /* the same mtime, ctime and inode, so no process wrote the file */
	/*
	 * The same or a rounded mtime, and the same or a smaller size, but another ctime or inode.
	 * This is corruption after a chmod or `cp -a`, or an edit that preserved the mtime.
	 */
	CHANGE_LIKELY_CORRUPTION,
	CHANGE_DOUBTFUL /* anything else: an older mtime, a file that grew, or no usable stamp */
};

/* The record of past runs. Times are wall times in seconds, and 0 means never. */
struct archive_history {
	uint64_t created_s; /* when the state was first saved */
	uint64_t updated_s; /* when update last finished */
	uint64_t scrubbed_s; /* when scrub last finished */
	uint64_t repaired_s; /* when a file or a recovery set was last repaired */
	uint64_t repaired_files, repaired_sets; /* totals */
	uint64_t damaged_sets; /* sets that scrub has found damaged, and has not rewritten */
};

struct stat_cache {
	struct stat_cache_item {
		uint64_t line;
		struct stamp stamp;
	} *items; /* private, sorted by line hash */
	size_t count, cap;
	uint32_t algs; /* bit set of the algorithms by which files have matched */
	struct stamp_counts counts;
};

/* Return the stamp for the result of stat(2). */
struct stamp stamp_of(const struct stat *st);

/* Return whether the stamp is a placeholder, of which at most mtime_ns is meaningful. */
bool stamp_is_none(const struct stamp *s);

/* Return whether all fields are equal. */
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
 * `then` its recorded one. The file is read again by every update, and counts as edited only once
 * its mtime is later than in both `now` and `then`, and its checksum is no longer `digest`. A hash
 * of `digest` takes the place of the ctime.
 */
struct stamp stamp_of_failed(const struct stamp *now, const struct stamp *then, struct span digest);

/* Return whether a recorded stamp was made by stamp_of_failed. */
bool stamp_has_failed(const struct stamp *s);

/* Return whether a recorded stamp was made by stamp_of_failed with this digest. */
bool stamp_has_failed_with(const struct stamp *s, struct span digest);

/*
 * Compare a file's current mtime (`now`) with the recorded one (`then`). The ctime decides doubtful
 * cases, such as an mtime in the future.
 */
enum stamp_age stamp_age(const struct stamp *now, const struct stamp *then);

/*
 * Classify a file that does not match its checksum, from its current stamp (`now`) and the recorded
 * one (`then`). For CHANGE_EDIT, callers also consult stamp_has_failed_with. A stamp made by
 * stamp_of_failed never yields corruption, so keep the old stamp of a file that is to be repaired.
 */
enum change_kind change_classify(const struct stamp *now, const struct stamp *then);

/*
 * Read a cache file. A missing file and malformed lines yield no stamps. Return 0, or a negative
 * errno if the file cannot be read. Release `s` in either case.
 */
int stat_cache_read(struct stat_cache *s, const char *path) __attribute__((warn_unused_result));
void stat_cache_release(struct stat_cache *s);

/* Return the stamp for a manifest line, or an all-zero stamp if there is none. */
struct stamp stat_cache_find(const struct stat_cache *s, struct span line);

/* Write a cache file: first the algorithms, then the counts, and then one stamp per line. */
void stat_cache_write_algs(struct out *out, uint32_t algs);
void stat_cache_write_counts(struct out *out, const struct stamp_counts *counts);
void stat_cache_write(struct out *out, struct span line, const struct stamp *stamp);

#endif
