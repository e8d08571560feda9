/*
 * A log that the processes of one host share: entries with numbers, and snapshots that stand for
 * the oldest of them, in the rows of a file. It keeps bytes and knows nothing of what they mean.
 *
 *	rows_begin(log, ROWS_WRITE, &err);              one writer at a time; others wait
 *	shared_log_read(log, applied + 1, apply, me, &err);
 *	shared_log_append(log, applied + 1, entry, &err);
 *	rows_commit(log, &err);                         on disk when it returns
 *
 * Beside the entries it keeps deadlines by number, for leases, which change with them in one step.
 */
#ifndef STORAGE_SHARED_LOG_H
#define STORAGE_SHARED_LOG_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/span.h"
#include "storage/liveness_lock.h"
#include "storage/rows.h"

#define SHARED_LOG_ID_MAX \
	(((uint64_t)1 << 62) - 1) /* of entries and of deadlines; 1 is the first */

/* Calls `each` with the entries from an index on, in order. */
typedef void shared_log_fn(void *arg, uint64_t index, struct span entry);
int shared_log_read(struct rows *log, uint64_t from, shared_log_fn *each, void *arg,
		    struct err *err) __attribute__((warn_unused_result));
int shared_log_append(struct rows *log, uint64_t index, struct span entry, struct err *err)
	__attribute__((warn_unused_result));

/* --- What holds for the whole log. Of a new one all is 0. */

enum {
	SHARED_LOG_BOOT_BYTES = 36
};

struct shared_log_head {
	/*
	 * Snapshots, by the last entry that is in them; 0: there is none. Behind the first one all
	 * entries are kept; the last one is the fastest to start from.
	 */
	uint64_t first, last;
	/*
	 * Numbers up to this one may have been given out by entries that a power cut has undone.
	 * The first process after a restart of the host goes on behind it, restarts the deadlines,
	 * and reserves more.
	 */
	uint64_t reserved;
	char boot[SHARED_LOG_BOOT_BYTES]; /* the start of the host in which it was reserved */
};

int shared_log_head(struct rows *log, struct shared_log_head *out, struct err *err)
	__attribute__((warn_unused_result));

/* 1: it is of this start of the host, 0: not. */
int shared_log_is_current_boot(const struct shared_log_head *head, struct err *err)
	__attribute__((warn_unused_result));

/* Those that follow change the head of the caller too, which is that of the log. */
int shared_log_reserve(struct rows *log, struct shared_log_head *head, uint64_t number,
		       struct err *err) __attribute__((warn_unused_result));

/* Replaces the last one; `is_first`: both, and all entries up to the index. */
int shared_log_save(struct rows *log, struct shared_log_head *head, uint64_t index,
		    struct span snapshot, bool is_first, struct err *err)
	__attribute__((warn_unused_result));

/* Drops all that is behind an entry, and all deadlines. */
int shared_log_truncate(struct rows *log, uint64_t index, struct err *err)
	__attribute__((warn_unused_result));

int shared_log_load(struct rows *log, uint64_t index, struct buf *out, struct err *err)
	__attribute__((warn_unused_result));

/*
 * --- How far the log had come, which stands beside it: SQLite takes the end of a damaged log for
 * one that was never written, and what is left looks whole.
 */

struct shared_log_mark {
	uint64_t last; /* the last entry that was committed; loosely, it may be lost */
	uint64_t synced; /* the last one that was on disk */
	uint64_t sum; /* of its bytes (XXH64); 0: not known */
};

/* Read it before the transaction that is held against it. Of a new log all is 0. */
int shared_log_mark(struct rows *log, struct shared_log_mark *out, struct err *err)
	__attribute__((warn_unused_result));

/* After a commit of entries up to this one. */
void shared_log_mark_commit(struct rows *log, uint64_t index, struct span entry);

/* The log ends here, whatever was said before. */
void shared_log_mark_end(struct rows *log, uint64_t index);

/* --- Deadlines, of CLOCK_BOOTTIME. */

struct shared_log_deadline {
	uint64_t id, at_ms;
	uint64_t span_ms; /* it starts with so much after a restart of the host */
	bool is_ephemeral; /* or is over then */
	uint64_t liveness; /* the file in which its owner has locked its id; 0: none */
};

int shared_log_deadline_set(struct rows *log, const struct shared_log_deadline *deadline,
			    struct err *err) __attribute__((warn_unused_result));
/* One that is not there stays away. */
int shared_log_deadline_move(struct rows *log, uint64_t id, uint64_t at_ms, struct err *err)
	__attribute__((warn_unused_result));
int shared_log_deadline_drop(struct rows *log, uint64_t id, struct err *err)
	__attribute__((warn_unused_result));

struct shared_log_due {
	uint64_t id; /* the first one that is over, or whose owner is; 0: there is none */
	uint64_t next_ms; /* when another one is over, or UINT64_MAX */
	uint64_t count; /* of those that belong to a lease */
};

struct shared_log_search {
	uint64_t now_ms;
	/* NULL: to look after owners takes longer than to look at the time, and is not done. */
	const struct liveness_lock *liveness;
	bool (*is_lease)(const void *arg, uint64_t id);
	const void *arg;
};

int shared_log_find_expired(struct rows *log, const struct shared_log_search *search,
			    struct shared_log_due *out, struct err *err)
	__attribute__((warn_unused_result));

/* After a restart of the host. */
int shared_log_deadlines_restart(struct rows *log, uint64_t now_ms, struct err *err)
	__attribute__((warn_unused_result));

#endif
