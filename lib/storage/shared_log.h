/*
 * A log that the processes of one host share, stored in a storage/rows table. It holds numbered
 * entries, and snapshots that replace the oldest entries. Both are opaque byte strings.
 *
 *	rows_begin(log, ROWS_WRITE, &err);              one writer at a time; others wait
 *	shared_log_read(log, applied + 1, apply, me, &err);
 *	shared_log_append(log, applied + 1, entry, &err);
 *	rows_commit(log, &err);                         durable when it returns
 *
 * The table also holds lease deadlines by ID, so they change in the same transaction as the
 * entries. Unless stated otherwise, functions that return int return 0 or a negative errno.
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
	(((uint64_t)1 << 62) - 1) /* highest entry index or deadline ID; both start at 1 */

/* Receives one entry, which is valid only during the call. */
typedef void shared_log_fn(void *arg, uint64_t index, struct span entry);

/* Call `each` for the entries from index `from` (at least 1) onward, in order. */
int shared_log_read(struct rows *log, uint64_t from, shared_log_fn *each, void *arg,
		    struct err *err) __attribute__((warn_unused_result));

/* Store an entry at index, replacing any entry that is already there. */
int shared_log_append(struct rows *log, uint64_t index, struct span entry, struct err *err)
	__attribute__((warn_unused_result));

/* --- The head, which describes the whole log. It is all zero in a new log. */

enum {
	SHARED_LOG_BOOT_BYTES = 36
};

struct shared_log_head {
	/*
	 * The oldest and the newest snapshot, each identified by the index of its last entry; 0 if
	 * there is none. All entries after `first` are kept.
	 */
	uint64_t first, last;
	/*
	 * Numbers up to this one may have been issued by entries that a power failure undid. The
	 * first process after a reboot continues above it, restarts the deadlines, and reserves
	 * more.
	 */
	uint64_t reserved;
	char boot[SHARED_LOG_BOOT_BYTES]; /* boot ID at the time of the reservation */
};

/* Read the head. Return -EBADMSG if it is malformed. */
int shared_log_head(struct rows *log, struct shared_log_head *out, struct err *err)
	__attribute__((warn_unused_result));

/* Return 1 if head->boot is the current boot ID, 0 if it is not, or a negative errno. */
int shared_log_is_current_boot(const struct shared_log_head *head, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Reserve the numbers up to `number` for the current boot. head must be the current head of the
 * log. Both *head and the stored head are updated.
 */
int shared_log_reserve(struct rows *log, struct shared_log_head *head, uint64_t number,
		       struct err *err) __attribute__((warn_unused_result));

/*
 * Store a snapshot at index in place of the newest one, keeping the snapshot at head->first. If
 * is_first is set, replace both and delete the entries up to index. head is updated as in
 * shared_log_reserve.
 */
int shared_log_save(struct rows *log, struct shared_log_head *head, uint64_t index,
		    struct span snapshot, bool is_first, struct err *err)
	__attribute__((warn_unused_result));

/* Delete all entries after index, and all deadlines. */
int shared_log_truncate(struct rows *log, uint64_t index, struct err *err)
	__attribute__((warn_unused_result));

/* Append the snapshot at index to out. A missing snapshot appends nothing and is not an error. */
int shared_log_load(struct rows *log, uint64_t index, struct buf *out, struct err *err)
	__attribute__((warn_unused_result));

/* --- Deadlines. Times are in milliseconds on CLOCK_BOOTTIME. */

struct shared_log_deadline {
	uint64_t id, at_ms;
	uint64_t span_ms; /* time until expiry after a reboot */
	bool is_ephemeral; /* expires immediately after a reboot instead */
	uint64_t liveness; /* inode of the file in which the owner has locked byte `id`; 0: none */
};

/* Insert or replace a deadline. */
int shared_log_deadline_set(struct rows *log, const struct shared_log_deadline *deadline,
			    struct err *err) __attribute__((warn_unused_result));

/* Change the expiry time of a deadline. Do nothing if it does not exist. */
int shared_log_deadline_move(struct rows *log, uint64_t id, uint64_t at_ms, struct err *err)
	__attribute__((warn_unused_result));

/* Delete a deadline, if it exists. */
int shared_log_deadline_drop(struct rows *log, uint64_t id, struct err *err)
	__attribute__((warn_unused_result));

struct shared_log_due {
	uint64_t id; /* earliest deadline that has expired or whose owner has exited; 0: none */
	uint64_t next_ms; /* earliest expiry time after now_ms, or UINT64_MAX */
	uint64_t count; /* number of deadlines, expired or not, for which is_lease is true */
};

struct shared_log_search {
	uint64_t now_ms;
	/* Used to detect owners that have exited. NULL skips this slower check. */
	const struct liveness_lock *liveness;
	bool (*is_lease)(const void *arg, uint64_t id);
	const void *arg;
};

/* Scan all deadlines, and fill in *out. */
int shared_log_find_expired(struct rows *log, const struct shared_log_search *search,
			    struct shared_log_due *out, struct err *err)
	__attribute__((warn_unused_result));

/* After a reboot, set each deadline to now_ms + span_ms, or expire it if it is ephemeral. */
int shared_log_deadlines_restart(struct rows *log, uint64_t now_ms, struct err *err)
	__attribute__((warn_unused_result));

#endif
