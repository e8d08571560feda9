/*
 * What files looked like from outside when their lines in a manifest were made: size, times and
 * inode. A file that still looks so was not written since, and need not be read.
 *
 * They are kept in a file beside the manifest, by a hash of the whole line: stamps of a line that
 * somebody has changed mean nothing. Without the file, mtimes are compared with the manifest's,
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

/* How such a file begins. */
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

/* Files with a newer mtime and unchanged contents. An interrupted update passes these on. */
struct stamp_counts {
	uint64_t touched;
	uint64_t replaced; /* those of them that have a new or unknown inode */
};

struct stat_cache {
	struct stat_cache_item {
		uint64_t line;
		struct stamp stamp;
	} * items; /* private, as the rest */
	size_t count, cap;
	uint32_t algs; /* bits of the digests that the lines were found to be */
	struct stamp_counts counts;
};

struct stamp stamp_of(const struct stat *st);
bool stamp_is_none(const struct stamp *s);
bool stamp_equal(const struct stamp *a, const struct stamp *b);

/*
 * What to remember of a file that was read. One that was written a moment ago may be written again
 * without getting another time: it is read again next time. Its size and its time of writing stay,
 * for they tell then whether it was changed or damaged.
 */
struct stamp stamp_to_record(const struct stamp *before);

/*
 * Return the stamp to record for a file that failed verification. The file is read again by every
 * update, and counts as edited only once its mtime is later than in both `now` and `then`, and its
 * checksum is no longer `digest`. A hash of `digest` takes the place of the ctime.
 */
struct stamp stamp_of_failed(const struct stamp *now, const struct stamp *then, struct span digest);

/* Return whether a recorded stamp was made by stamp_of_failed. */
bool stamp_has_failed(const struct stamp *s);

/* Return whether a recorded stamp was made by stamp_of_failed with this digest. */
bool stamp_has_failed_with(const struct stamp *s, struct span digest);

/* Compare the mtime of a file with the recorded one. */
enum stamp_age stamp_age(const struct stamp *now, const struct stamp *then);

/*
 * Read such a file. A missing file and damaged lines give no stamps. Return 0, or a negative errno
 * if the file cannot be read. s must be released in either case.
 */
int stat_cache_read(struct stat_cache *s, const char *path) __attribute__((warn_unused_result));
void stat_cache_release(struct stat_cache *s);

/* Of this line of a manifest; one that is none where there is no stamp. */
struct stamp stat_cache_find(const struct stat_cache *s, struct span line);

/* The parts of such a file: its head, and a line for each file. */
void stat_cache_write_algs(struct out *out, uint32_t algs);
void stat_cache_write_counts(struct out *out, const struct stamp_counts *counts);
void stat_cache_write(struct out *out, struct span line, const struct stamp *stamp);

#endif
