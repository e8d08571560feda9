/*
 * Opens a RAID parity set and determines which blocks of its files are intact. The file format is
 * described in codec/manifest/parity.h.
 */
#ifndef CKCHECK_RAID_RAID_SET_H
#define CKCHECK_RAID_RAID_SET_H

#include <stdint.h>
#include <sys/stat.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/exit.h"
#include "cli/progress.h"
#include "codec/manifest/parity.h"
#include "bin/ckcheck/repair/repair_rules.h"
#include "bin/ckcheck/scan/subtree.h"

struct raid_file {
	enum file_state state;
	struct stat seen; /* taken before verification; zeros if it could not be opened */
	uint8_t *is_bad; /* for each block: 1 if it is corrupt or unreadable */
};

struct raid_set {
	struct parity_set *set;
	struct buf table; /* the serialized set, as stored in the parity files */
	struct raid_file all[PARITY_DATA_MAX + PARITY_SUMS_MAX]; /* indexed like set->files */
	size_t count;
	const struct subtree *tree; /* holds the files */
	struct stat oldest; /* of the oldest parity file, once the files have been checked */
	struct progress *progress; /* counts all reads for this set */
};

/* Return whether the file has a parity header at its start or its end. */
bool is_raid_file(const struct subtree *tree, const char *path);

/*
 * Like is_raid_file, but return 1, 0, or a negative errno if the file could not be read. `known` is
 * its status if the caller has just found it to be a regular file, and otherwise NULL.
 */
int raid_set_probe(const struct subtree *tree, const char *path, const struct stat *known);

/* Return EXIT_YES, or log an error and return EXIT_MALFORMED if the file has a newer format. */
enum exit_code raid_file_check_version(const struct subtree *tree, const char *path);

/* Read the table of the parity file at `path`, and log any error. Release `set` in either case. */
enum exit_code raid_set_open(struct raid_set *set, const struct subtree *tree, const char *path,
			     struct progress *progress);

/* Like raid_set_open, but log nothing, and return 0 or a negative errno. */
[[nodiscard]] int raid_set_load(struct raid_set *set, const struct subtree *tree, const char *path,
				struct progress *progress, struct err *err);

/*
 * Prefix the names with repair_base_directory(directory, path). Return EXIT_YES, or log an error
 * and return EXIT_USAGE if `directory` is NULL and the set has a parity file in a subdirectory.
 */
enum exit_code raid_set_place(struct raid_set *set, const char *path, const char *directory);

/*
 * Guess the base directory of the set, and prefix its file names with it. This is for check -r,
 * which has no -C. The base is the directory from which the recorded name of a parity file leads
 * to `path`, or else the directory of `path`. The guess depends on the contents of the set, so it
 * must not become the root of a tree.
 */
void raid_set_locate(struct raid_set *set, const char *path);

/*
 * Verify all files, which are in `tree` from now on, with `jobs` threads (0: one per processor).
 * Fail like raid_file_check_version if a parity file has a newer format.
 */
enum exit_code raid_set_check(struct raid_set *set, const struct subtree *tree, uint64_t jobs);

void raid_set_release(struct raid_set *set);

/*
 * Return true, after logging an error, if the parity files hold different intact tables, as after
 * a crash between writing the two. A repair from the older table would undo changes.
 */
bool raid_set_report_mismatch(const struct raid_set *set, const char *path);

/* Return whether a file differs from the set and may have been edited since the set was written. */
bool raid_set_file_is_newer(const struct raid_set *set, size_t file);

/* Return the byte offset of a file's first block: 0 for data, and past the table for parity. */
uint64_t raid_set_offset(const struct raid_set *set, size_t file);

/* Return whether this block is bad in more files than the parity can restore. */
bool raid_set_is_block_lost(const struct raid_set *set, size_t block);

/*
 * Write the header and table to both ends of a parity file with `length` bytes of parity. Return 0
 * or a negative errno.
 */
[[nodiscard]] int raid_set_write_table(int fd, struct span table, uint64_t length);

#endif
