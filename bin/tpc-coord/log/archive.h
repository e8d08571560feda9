/*
 * The archive of a decision log: files that retain the names and decisions of finished transactions
 * after these transactions have left the log.
 *
 * The names are kept so that a transaction that the user has named runs only once. The decisions
 * are kept because a database that is failed over or restored can bring back a prepared transaction
 * that was already committed, and recovery must then commit it again.
 *
 * Every process that opens the log replays all of it, so the log must stay short. Each compaction
 * of the log therefore moves the finished transactions to a new immutable file, DIR/archive.N.
 * Opening a log reads none of these files, and a lookup makes three small reads in each file. Times
 * are in seconds since 1970.
 */
#ifndef TPC_COORD_LOG_ARCHIVE_H
#define TPC_COORD_LOG_ARCHIVE_H

#include "base/buf.h"
#include "core/txn/txn_table.h"

struct archive {
	/* The files first to next - 1 must exist. The owner persists these four fields. */
	uint64_t first, next;
	uint64_t horizon_s; /* decisions that expire at or before this time may be gone */
	uint64_t complete_from_s; /* so may those of transactions that began before this time */
	/* private */
	char *dir;
	struct buf pending; /* entries that are not in a file yet */
	size_t pending_count;
	uint64_t earliest_s, latest_s; /* bounds on their times of expiry */
};

/* Initialize an empty archive in the directory of a log. dir is copied. */
void archive_init(struct archive *a, const char *dir);
void archive_release(struct archive *a);

/*
 * Add a transaction that has ended as it was decided. It stays in memory until archive_flush.
 * Of its participants only the names are kept, and for a committed PostgreSQL branch also the
 * server, the evidence, and the tag of the address (see timelines.h). The URL of the store is kept
 * if there is such a branch, or if the transaction is named.
 */
void archive_add(struct archive *a, const struct txn_entry *t);

/* Discard the transactions added since the last flush. Call this if a file already has them. */
void archive_discard_pending(struct archive *a);

/*
 * Write the added transactions, if any, durably to the file a->next, and increment a->next. Blocks.
 * Returns 0 or a negative errno, in which case they stay in memory.
 */
[[nodiscard]] int archive_flush(struct archive *a);

/* Raise horizon_s to at least expires_s. Call this when a decision with that expiry is dropped. */
void archive_raise_horizon(struct archive *a, uint64_t expires_s);

/* Note that the decision of any transaction that has begun by now_s may be missing. */
void archive_note_gap(struct archive *a, uint64_t now_s);

/*
 * Advance `first` past the leading files in which every transaction has expired, and raise
 * horizon_s accordingly. A damaged file among them is a gap. No file is deleted.
 */
void archive_expire(struct archive *a, uint64_t now_s);

/*
 * Delete files from number end - 1 downward, until one is missing or cannot be deleted. `end` must
 * not exceed the durable value of `first`.
 */
void archive_delete_before(const struct archive *a, uint64_t end);

/*
 * Add to `out`, which must be empty, the latest named transaction with this gid, or the transaction
 * of this branch. Returns 0, -ENOENT if there is none, or -EBADMSG if none was found but the part
 * of the archive that may contain it is missing or corrupt. If that part is unreadable, returns
 * the error. A transaction that has released its name hides neither failure.
 */
[[nodiscard]] int archive_load_name(const struct archive *a, struct span gid,
				    struct txn_table *out);
[[nodiscard]] int archive_load_branch(const struct archive *a, const struct branch_id *id,
				      struct txn_table *out);

/* Receives one transaction, which is valid only during the call. */
typedef void archive_fn(void *arg, const struct txn_entry *t);

/*
 * Read the whole archive, oldest file first, and call `each`, unless it is NULL, for every named
 * transaction. Returns the number of files that are missing or corrupt.
 */
uint64_t archive_scan(const struct archive *a, archive_fn *each, void *arg);

/*
 * Call `each` for every committed transaction, named or not, in one file, or in memory if `number`
 * is a->next. Returns false if the file is missing or corrupt.
 */
bool archive_scan_commits(const struct archive *a, uint64_t number, archive_fn *each, void *arg);

#endif
