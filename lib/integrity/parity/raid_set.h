/*
 * The files of a parity set on disk, and which of their blocks are whole.
 */
#ifndef INTEGRITY_PARITY_RAID_SET_H
#define INTEGRITY_PARITY_RAID_SET_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

#include "base/buf.h"
#include "base/err.h"
#include "codec/manifest/parity.h"
#include "integrity/parity/blocks.h"

struct member {
	enum file_state state;
	struct stat seen; /* before it was checked; zeros: it could not be opened */
	uint8_t *is_bad; /* of each block: 1 or 0 */
};

struct members {
	struct parity_set *set;
	struct buf table; /* of the set, as it stands in its parity files */
	struct member all[PARITY_DATA_MAX + PARITY_SUMS_MAX]; /* as set->files */
	size_t count;
	struct timespec mtime; /* of the oldest parity file, once the files have been checked */
	struct progress *progress; /* of all that is read for this set */
};

/* Whether the file is one of a parity set. */
bool members_are_meant(const char *path);

/* Reads the table of the parity file at `path`. Release it also after an error. */
int members_open(struct members *m, const char *path, struct progress *progress, struct err *err)
	__attribute__((warn_unused_result));

/* Reads all files of the set with `jobs` threads (0: one for each processor). */
void members_check(struct members *m, uint64_t jobs);
void members_release(struct members *m);

/* The name of a parity file of the set that has another table, which is whole; or NULL. */
const char *members_find_other_table(const struct members *m);

/* Return whether a file differs from the set and may have been edited since the set was written. */
bool members_is_newer(const struct members *m, size_t file);

/* Where the first block of a file is in it. */
uint64_t members_offset(const struct members *m, size_t file);

/* Whether so many files lack this block that it cannot be restored. */
bool members_have_lost(const struct members *m, size_t block);

/* Writes the table to both ends of a parity file. */
int members_write_table(int fd, struct span table, uint64_t length)
	__attribute__((warn_unused_result));

#endif
