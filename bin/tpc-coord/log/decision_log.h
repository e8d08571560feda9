/*
 * The decision log: the write-ahead log in which tpc-coord records its transactions and whether
 * each was committed, so that they can be finished after a crash.
 *
 * Each log has its own directory, which only one process can use at a time. Concurrent writes share
 * one sync (group commit).
 *
 *	DIR/meta, DIR/lock	see storage/data_directory.h
 *	DIR/log/		see storage/wal.h
 *	DIR/archive.N		see archive.h
 *
 * After a failed write or sync, the state of the disk is unknown and all later writes fail. A
 * caller that was waiting for a decision to become durable must report the outcome as unknown.
 */
#ifndef TPC_COORD_LOG_DECISION_LOG_H
#define TPC_COORD_LOG_DECISION_LOG_H

#include "base/err.h"
#include "core/txn/txn_table.h"
#include "daemon/metrics.h"
#include "net/loop.h"
#include "bin/tpc-coord/log/archive.h"
#include "bin/tpc-coord/log/timelines.h"

struct decision_log;

enum decision_log_result {
	DECISION_LOG_DURABLE,
	DECISION_LOG_UNKNOWN, /* the record may or may not be on disk */
	DECISION_LOG_NOT_WRITTEN /* the log had already failed */
};

typedef void decision_log_fn(void *arg, enum decision_log_result result);

/*
 * Open a log for writing. The directory is created if necessary, but its parents are not.
 * location_id must be nonzero; a new log takes it as the upper half of its coordinator ID, and an
 * existing log ignores it. Return 0, -EBUSY if another process is using the log, -EBADMSG if it is
 * damaged and may have lost decisions, or another negative errno.
 */
[[nodiscard]] int decision_log_open(struct decision_log **out, struct loop *loop, const char *dir,
				    uint32_t location_id, struct err *err);

/* Receives each record that is read. is_good is false if the record is corrupt or invalid. */
typedef void decision_log_record_fn(void *arg, const struct txn_log_record *record, bool is_good);

/*
 * Open a log read-only, even if it has lost records. If another process is writing to it, the
 * latest records may be missing. on_record may be NULL. Close the log with decision_log_close.
 *
 * Return 0, -ENOENT only if no log has been created, -EBUSY if the writer replaced its files during
 * every attempt to read them, or another negative errno.
 */
[[nodiscard]] int decision_log_peek(struct decision_log **out, const char *dir,
				    decision_log_record_fn *on_record, void *arg, struct err *err);

/* The damage that was found when the log was opened. */
struct decision_log_health {
	uint64_t records; /* records that were read */
	uint64_t damaged; /* records with a corrupt body or an unknown meaning */
	uint64_t lost; /* records that were acknowledged but are missing */
	bool may_have_lost_decisions; /* the missing records may include decisions */
};
void decision_log_health(const struct decision_log *l, struct decision_log_health *out);

/* Return 0, or -EBADMSG if the log may have lost decisions, and with them their names. */
[[nodiscard]] int decision_log_check_complete(const struct decision_log *l, struct err *err);

#define DECISION_LOG_DAMAGE_HINT "see DAMAGED LOGS in tpc-coord-recover(1)"

/* Close the log after the loop has stopped. Pending callbacks are dropped. NULL is accepted. */
void decision_log_close(struct decision_log *l);

/*
 * Return the log's transactions. The log owns the table, and any write may free its entries.
 *
 * A finished transaction leaves the table, unless it had a heuristic outcome or an operator
 * intervened. It moves to the archive only if it was committed or named.
 */
struct txn_table *decision_log_table(struct decision_log *l);

/* Return the durations of the log's syncs since it was opened. */
const struct metrics_histogram *decision_log_syncs(const struct decision_log *l);

/* Return the negative errno with which the log has failed, or 0. */
int decision_log_error(const struct decision_log *l);

/*
 * Return the current epoch. Each opening of the log starts a new epoch, but an epoch in which no
 * transaction began is reused.
 */
uint64_t decision_log_epoch(const struct decision_log *l);

/*
 * Return the coordinator ID that appears in branch IDs. It does not change if the log is moved. The
 * upper half identifies where the log was created, and the random lower half distinguishes it from
 * other logs that were created there.
 */
uint64_t decision_log_coordinator(const struct decision_log *l);

/*
 * Set or get the stale flag, which means that the log may lack the commit of a prepared branch: see
 * decision_log_is_behind. A copy with an unfinished transaction that it would abort is stale too.
 * A change is written to the log without a sync.
 */
void decision_log_set_stale(struct decision_log *l, bool is_stale);
bool decision_log_is_stale(const struct decision_log *l);

/* Return whether the log is stale and may lack the commit of t, so that an operator must decide. */
bool decision_log_is_in_doubt(const struct decision_log *l, const struct txn_entry *t);

/* What must happen to a prepared branch, according to the log that created it. */
enum branch_verdict {
	VERDICT_UNFINISHED, /* its transaction has not ended, and will finish it */
	VERDICT_COMMITTED, /* its transaction was committed; the branch has reappeared */
	VERDICT_ABORTED, /* its transaction was rolled back; the branch has reappeared */
	VERDICT_PRESUMED_ABORT, /* roll back: there is no decision, and none can have been lost */
	VERDICT_UNKNOWN /* the decision may have expired or been lost, or an operator overrode it */
};

struct branch_origin {
	uint64_t number; /* of its transaction; 0 if not known */
	char name[BRANCH_GID_BYTES + 1]; /* of the participant in the plan; "" if not known */
};

/* Return the verdict on a branch of this log. May read the archive, and blocks while it does. */
enum branch_verdict decision_log_verdict(const struct decision_log *l, const struct branch_id *id,
					 struct branch_origin *origin_out);

/*
 * Return whether a prepared branch of this log shows that the log is stale: the branch has a later
 * epoch, or the log lacks its transaction, which began before a gap. May read the archive.
 */
bool decision_log_is_behind(const struct decision_log *l, const struct branch_id *id);

/*
 * Find the latest transaction with this gid, in the table or, if it was named, in the archive. *out
 * is NULL if there is none, and is valid until the next write or the next search for another gid.
 * A transaction that has released the name is ignored once its retention period is over.
 * Return 0, -EBADMSG if the archive is damaged and may contain the name, or the error of a read.
 */
[[nodiscard]] int decision_log_find(struct decision_log *l, struct span gid,
				    const struct txn_entry **out, struct err *err);

/* Call archive_scan on the log's archive, and omit transactions that are back in the table. */
uint64_t decision_log_scan_archive(const struct decision_log *l, archive_fn *each, void *arg);

/*
 * Call `each`, which must not write to the log, for the next part of the finished commits: one file
 * of the archive, or finally those in memory. *cursor starts as 0. The log may be written between
 * calls; no commit that had finished before the first call is omitted. Return 1 if more parts
 * follow, 0 after the last one, or -EBADMSG if this part is damaged, in which case more follow.
 */
[[nodiscard]] int decision_log_scan_commits(const struct decision_log *l, uint64_t *cursor,
					    archive_fn *each, void *arg);

/* Return the timelines of the log's PostgreSQL participants. The log owns them. */
struct timelines *decision_log_timelines(struct decision_log *l);

/*
 * Return a number that is at least that of every existing transaction, and below all future ones.
 */
uint64_t decision_log_last_number(const struct decision_log *l);

/* Allocate the number of a new transaction. The upper 32 bits are its epoch. */
uint64_t decision_log_number(struct decision_log *l);

/*
 * Start a new epoch with the next transaction, if `epoch` is the current one. Call this with the
 * epoch of a released transaction before its name is used again, so that the branch IDs differ. Its
 * abort record was synced, so the new epoch is still at most one ahead of the durable log.
 */
void decision_log_leave_epoch(struct decision_log *l, uint64_t epoch);

/*
 * Append a record. on_durable is called later, from the loop, when the record is durable or the
 * write has failed. If on_durable is NULL, no sync is requested, and a failure is reported to the
 * next write that requests one.
 *
 * The table is updated at once, before the record is durable. The call blocks if it triggers a
 * compaction.
 */
void decision_log_write(struct decision_log *l, const struct txn_log_record *record,
			decision_log_fn *on_durable, void *arg);

/*
 * Append a record, and run the loop until it is durable. Nothing else may be using the loop. Return
 * 0 or a negative errno.
 */
[[nodiscard]] int decision_log_write_blocking(struct decision_log *l,
					      const struct txn_log_record *record);

/* Write a TXN_LOG_FORGOTTEN record with the current time; see decision_log_write. */
void decision_log_forget(struct decision_log *l, uint64_t number, decision_log_fn *on_durable,
			 void *arg);

/*
 * Call on_durable when the latest record is durable. That record must have been written in the
 * current iteration of the loop.
 */
void decision_log_sync(struct decision_log *l, decision_log_fn *on_durable, void *arg);

#endif
