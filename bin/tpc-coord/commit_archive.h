/*
 * Retains the commit decisions of finished transactions that the decision log no longer needs.
 *
 * A participant that is failed over or restored can bring back a branch that was already committed,
 * and presumed abort would then roll it back. The decisions are therefore moved to immutable files,
 * DIR/commits.N, one for each compaction of the log. The files are read only when such a branch is
 * found, so their number does not affect the cost of opening a log or running a transaction.
 */
#ifndef TPC_COORD_COMMIT_ARCHIVE_H
#define TPC_COORD_COMMIT_ARCHIVE_H

#include "base/buf.h"
#include "core/txn/description.h"

struct commit_archive {
	/* The files first to next - 1 must exist. The owner persists these three fields. */
	uint64_t first, next;
	uint64_t horizon_s; /* decisions that expire at or before this time may be gone */
	/* private */
	char *dir;
	struct buf pending; /* entries that are not in a file yet */
	uint64_t earliest_s, latest_s; /* their times of expiry */
};

/* Initialize an empty archive in the directory of a log. dir is copied. */
void commit_archive_init(struct commit_archive *a, const char *dir);
void commit_archive_release(struct commit_archive *a);

/* Add a committed transaction, in memory until commit_archive_flush. */
void commit_archive_add(struct commit_archive *a, const struct txn_description *d);

/*
 * Write the added decisions durably to the next file. Blocks. Returns 0 or a negative errno, in
 * which case they stay in memory.
 */
int commit_archive_flush(struct commit_archive *a) __attribute__((warn_unused_result));

/* Raise horizon_s, because a decision that expires at expires_s is no longer known. */
void commit_archive_raise_horizon(struct commit_archive *a, uint64_t expires_s);

/* Advance `first` past the files in which every decision has expired. */
void commit_archive_expire(struct commit_archive *a, uint64_t now_s);

/* Delete the files before `first`. The owner must have made `first` durable. */
void commit_archive_delete_expired(const struct commit_archive *a);

/*
 * Look up the transaction of a branch. Returns 0 if it was committed, and copies the participant's
 * name in the plan to name_out. Returns -ENOENT if it is not in the archive, and -EBADMSG if it was
 * not found but a file that may contain it is missing or corrupt.
 */
int commit_archive_find(const struct commit_archive *a, const struct branch_id *id,
			char name_out[static BRANCH_GID_BYTES + 1])
	__attribute__((warn_unused_result));

/* Read all files, and return how many are missing or corrupt. */
uint64_t commit_archive_count_damaged(const struct commit_archive *a);

#endif
