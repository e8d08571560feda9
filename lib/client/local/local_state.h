/*
 * One process's copy of a local store: a core/kv state machine built from the shared log. The copy
 * catches up with the log before each read, and again under the write lock before each write.
 */
#ifndef CLIENT_LOCAL_LOCAL_STATE_H
#define CLIENT_LOCAL_LOCAL_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "core/kv/kv.h"
#include "storage/shared_log.h"

struct local_state {
	char *path;
	struct rows *log;
	struct liveness_lock liveness; /* see local_state_liveness */
	uint64_t refreshed_ms, due_ms; /* time of the last refresh; next lease expiry as of then */
	uint64_t owners_ms; /* last liveness check of lease owners; 0: check at the next refresh */
	struct kv *kv; /* NULL: must be reloaded */
	bool has_history, needs_history; /* kv has, or needs, all revisions still in the log */
	bool is_damaged; /* the last read found a missing or corrupt entry */
	bool is_checked; /* the log has been checked for missing parts */
	bool is_short; /* commits are missing: unsynced ones, or ones that a repair discards */
	bool may_repair; /* missing or corrupt changes may be discarded */
	bool is_truncated; /* the entries after `applied` are corrupt and will be discarded */
	bool has_written; /* there are uncommitted entries */
	uint64_t applied; /* index of the last entry in kv */
	struct shared_log_head head; /* as of the last read of the log */
	/* Size of the entries since the last snapshot, and of the snapshot. */
	uint64_t entry_bytes, saved_bytes;
	/* Puts are rejected above this size, so that a snapshot fits in memory. */
	uint64_t bytes_max;
	struct kv_reply reply; /* scratch reply for replayed entries */
	struct buf entry;
};

/*
 * Open the log into a zeroed l, which must be released even after a failure.
 *
 * If the host has rebooted since the last write, unsynced commits may be lost, so the store skips
 * every revision that may have been issued, and restarts the lease timers.
 *
 * Return -EBADMSG if the log is corrupt. With config->may_replace, keep its intact part instead, or
 * move the files aside and start a new store.
 */
int local_state_open(struct local_state *l, const struct rows_config *config, struct err *err)
	__attribute__((warn_unused_result));
void local_state_release(struct local_state *l);

/* Return the lock file through which processes detect each other's termination. l owns it. */
const struct liveness_lock *local_state_liveness(struct local_state *l);

/* Catch up with the log, and end the leases that have expired. */
int local_state_refresh(struct local_state *l, struct err *err) __attribute__((warn_unused_result));

/*
 * Begin a write transaction, and end the leases that have expired. With is_unsynced, the commit
 * need not be synced to disk.
 *
 * The caller ends the transaction with rows_end(l->log), whether or not it was committed, and calls
 * local_state_invalidate after any failure.
 */
int local_state_begin(struct local_state *l, bool is_unsynced, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Append an entry and apply it. This sets entry->time_ms. Do not act on the reply until the
 * transaction is committed. Return 0, an error of the log, or:
 *
 *	-EMSGSIZE	the entry is too large; err is not set
 *	-EDQUOT		the entry has a put and the store exceeds bytes_max; err is not set
 *	-ENOSPC		the disk is full
 */
int local_state_write(struct local_state *l, struct kv_entry *entry, struct kv_reply *reply,
		      struct err *err) __attribute__((warn_unused_result));

/*
 * After KV_ERR_COMPACTED, make the next refresh load the retained history. Return false if the
 * history is already loaded, in which case a retry is pointless.
 */
bool local_state_request_history(struct local_state *l);

/* Commit the transaction, and record the new end of the log. */
int local_state_commit(struct local_state *l, struct err *err) __attribute__((warn_unused_result));

/* Discard the in-memory state after a failed transaction, because it may be ahead of the file. */
void local_state_invalidate(struct local_state *l);

#endif
