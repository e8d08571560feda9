/*
 * The log of a coordinator, in a folder of its own that one process uses at a time. Records that
 * wait for the disk at the same time share one sync (group commit).
 *
 *	DIR/meta, DIR/lock	storage/data_directory
 *	DIR/log/		storage/wal
 *	DIR/archive.N		archive
 *
 * Once a write or a sync has failed nobody knows what is on disk, and all that follows fails too:
 * whoever waits for a decision has to say that the outcome is unknown.
 */
#ifndef COORDINATOR_LOG_DECISION_LOG_H
#define COORDINATOR_LOG_DECISION_LOG_H

#include "base/err.h"
#include "coordinator/log/archive.h"
#include "core/txn/txn_table.h"
#include "net/loop.h"

struct decision_log;

enum decision_log_result {
	DECISION_LOG_DURABLE,
	DECISION_LOG_UNKNOWN, /* it may be on disk or not */
	DECISION_LOG_NOT_WRITTEN /* the log had failed before */
};

typedef void decision_log_fn(void *arg, enum decision_log_result result);

/*
 * Creates the folder if it is missing, but not its parents; `place` is for a new log then, and not
 * 0. -EBUSY: another process uses it;
 * -EBADMSG: it is damaged and may have lost decisions.
 */
int decision_log_open(struct decision_log **out, struct loop *loop, const char *dir,
		      uint32_t location_id, struct err *err) __attribute__((warn_unused_result));

/* Is given each record that was read, and whether the log could make sense of it. */
typedef void decision_log_record_fn(void *arg, const struct txn_log_record *record, bool is_good);

/*
 * Only for reading, also while another process writes: its latest records may be missing. -ENOENT:
 * there is none. One that has lost records can be read too. on_record may be NULL.
 */
int decision_log_peek(struct decision_log **out, const char *dir, decision_log_record_fn *on_record,
		      void *arg, struct err *err) __attribute__((warn_unused_result));

/* What was found on opening. */
struct decision_log_health {
	uint64_t records;
	uint64_t damaged; /* of them: their bodies, or nobody knows what they mean */
	uint64_t lost; /* acknowledged, and gone */
	bool may_have_lost_decisions; /* decisions may be among what is gone */
};
void decision_log_health(const struct decision_log *l, struct decision_log_health *out);

/* When the loop does not run any more. NULL is fine. */
void decision_log_close(struct decision_log *l);

/* What is in it. Transactions that have ended stay only if an operator had to deal with them. */
struct txn_table *decision_log_table(struct decision_log *l);

/* Why it fails: a negative errno, or 0. */
int decision_log_error(const struct decision_log *l);

/* How many starts have had a transaction, and this one. */
uint64_t decision_log_epoch(const struct decision_log *l);

/*
 * What branch ids call this coordinator, wherever its log lies now: the place where the log was
 * made, and a random part, so that nobody takes its branches for those of another log there.
 */
uint64_t decision_log_coordinator(const struct decision_log *l);

/* A participant has a branch that is newer than the log; or none has one any more. It is kept. */
void decision_log_set_stale(struct decision_log *l, bool is_stale);
bool decision_log_is_stale(const struct decision_log *l);

/* What must happen to a prepared branch, according to the log that created it. */
enum branch_verdict {
	VERDICT_UNFINISHED, /* its transaction has not ended, and will finish it */
	VERDICT_COMMITTED, /* its transaction has ended; the branch has reappeared */
	VERDICT_ABORTED, /* likewise */
	VERDICT_PRESUMED_ABORT, /* the log has no decision, and would still have a commit */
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
 * Find the latest transaction with this gid, in the journal or, if it was named, in the archive.
 * *out is NULL if there is none, and is valid until the next write or the next search for another
 * gid. Returns 0, or -EBADMSG if the archive is damaged and may contain the name.
 */
int decision_log_find(struct decision_log *l, struct span gid, const struct txn_entry **out,
		      struct err *err) __attribute__((warn_unused_result));

/* See archive_scan. */
uint64_t decision_log_scan_archive(const struct decision_log *l, archive_fn *each, void *arg);

/* Return a number that only transactions which begin later exceed. */
uint64_t decision_log_last_number(const struct decision_log *l);

/* A number for a new transaction. */
uint64_t decision_log_number(struct decision_log *l);

/*
 * Writes a record behind the others. on_durable is called later, from the loop, when it is on disk
 * or has failed; NULL: it need not be, and the next one that must be fails too.
 */
void decision_log_write(struct decision_log *l, const struct txn_log_record *record,
			decision_log_fn *on_durable, void *arg);

/* The same with TXN_LOG_FORGOTTEN, now. */
void decision_log_forget(struct decision_log *l, uint64_t number, decision_log_fn *on_durable,
			 void *arg);

/* The same for the record that was written last, in this turn of the loop. */
void decision_log_sync(struct decision_log *l, decision_log_fn *on_durable, void *arg);

#endif
