/*
 * The state of a local store in one process: core/kv, up to the last entry that was read from the
 * shared log. It reads on before it answers, and before it writes, then with the right to write.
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
	struct liveness_lock liveness; /* of local_state_liveness */
	uint64_t refreshed_ms, due_ms; /* the last look, and when the next lease is over as of it */
	uint64_t owners_ms; /* when a look was at owners of leases too; 0: the next one is */
	struct kv *kv; /* NULL: to be read anew */
	bool has_history, needs_history; /* all revisions that the log still has */
	bool is_damaged; /* what was read of the log last */
	struct shared_log_mark mark; /* how far the log had come when it was opened */
	bool is_checked; /* by that mark */
	bool is_short; /* commits are missing that need not have been on disk, or are given up */
	bool may_repair; /* to give up what is missing */
	bool is_truncated; /* what is behind the last entry in kv is damaged, and given up */
	bool has_written; /* entries that are not committed yet */
	uint64_t applied; /* index of the last entry in kv */
	struct shared_log_head head; /* when the log was last read */
	uint64_t entry_bytes, saved_bytes; /* read behind the last snapshot, and of it */
	uint64_t bytes_max; /* above it nothing is put; a snapshot must fit into memory */
	struct kv_reply reply; /* of other processes' entries */
	struct buf entry;
};

/*
 * Opens the log. Where the host was started anew since it was written, what a power cut may have
 * taken is made up for: revisions go on behind all that were given out, leases start again.
 * -EBADMSG where it is damaged; with config->may_replace it goes on with what is whole then, or
 * sets the files aside and begins anew.
 */
int local_state_open(struct local_state *l, const struct rows_config *config, struct err *err)
	__attribute__((warn_unused_result));
void local_state_release(struct local_state *l);

/* How others see that we live, and we that they do. */
const struct liveness_lock *local_state_liveness(struct local_state *l);

/* Reads on, and ends the leases that are over. */
int local_state_refresh(struct local_state *l, struct err *err) __attribute__((warn_unused_result));

/*
 * Begins a transaction in which entries can be written, and ends the leases that are over. A loose
 * one does not wait for the disk.
 */
int local_state_begin(struct local_state *l, bool is_unsynced, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Appends an entry and applies it. The reply is good once the transaction is committed. -EMSGSIZE
 * where no store would take it, -EDQUOT where this one is full, -ENOSPC where the disk is.
 */
int local_state_write(struct local_state *l, struct kv_entry *entry, struct kv_reply *reply,
		      struct err *err) __attribute__((warn_unused_result));

/*
 * After an answer of KV_ERR_COMPACTED: true where the next look brings a past that this state did
 * not have, so that it is worth to ask again.
 */
bool local_state_request_history(struct local_state *l);

/* Commits what was written, and notes how far the log has come. */
int local_state_commit(struct local_state *l, struct err *err) __attribute__((warn_unused_result));

/* After a transaction that failed: the state may be ahead of the file. */
void local_state_invalidate(struct local_state *l);

#endif
