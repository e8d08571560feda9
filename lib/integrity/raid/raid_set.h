/*
 * The files of a parity set on disk, and which of their blocks are whole.
 */
#ifndef INTEGRITY_RAID_RAID_SET_H
#define INTEGRITY_RAID_RAID_SET_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/exit.h"
#include "cli/progress.h"
#include "codec/manifest/parity.h"
#include "integrity/repair/repair_rules.h"
#include "integrity/scan/chdir.h"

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

/* Read the table of the parity file at `path`, and log any error. Release `m` in either case. */
enum exit_code members_open(struct members *m, const char *path, struct progress *progress)
	__attribute__((warn_unused_result));

/*
 * Enter `directory` (unless it is NULL) and verify all files with `jobs` threads (0: one for each
 * processor). The caller must pass `visit` to folder_leave. On failure, log the error and set
 * m->count to 0.
 */
enum exit_code members_check(struct members *m, const char *folder, uint64_t jobs,
			     struct folder_visit *visit) __attribute__((warn_unused_result));
void members_release(struct members *m);

/*
 * Return true, after logging an error, if the parity files hold different intact tables, as after
 * a crash between writing the two. A repair from the older table would undo changes.
 */
bool members_report_mismatch(const struct members *m, const char *path);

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
