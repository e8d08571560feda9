/*
 * A session bundles what a tpc-coord process needs to run transactions: an event loop, an
 * exclusively locked decision log, and a pool of open participants.
 *
 * Opening a session restores the unfinished transactions that a dead process left in its log. They
 * are recovered concurrently with the session's own transactions. A transaction that is damaged or
 * cannot be restored is skipped.
 *
 * A gid (global transaction identifier) is the name of a transaction.
 */
#ifndef TPC_COORD_TRANSACTION_SESSION_H
#define TPC_COORD_TRANSACTION_SESSION_H

#include "base/exit.h"
#include "bin/tpc-coord/transaction/transaction.h"

struct log_directory;
struct session;

/* The options are copied, but their strings must outlive the session. */
struct session_options {
	const char *log; /* log directory; NULL for the user's default */
	const char *store; /* URL of the store that decides; NULL if the log decides */
	struct tls_options tls; /* for that store, and for those of restored transactions */
	/*
	 * A transaction name to lock against other processes, or NULL. If a log has an unfinished
	 * transaction with this name, the session opens that log.
	 */
	const char *gid;
	uint64_t timeout_ms; /* for locking a log, and for calls of restored transactions */
	uint64_t retain_ms; /* retention period of new transactions */
	bool logs_failures; /* see struct coordinator */
	transaction_fn *on_change; /* for restored transactions, which it must not free; or NULL */
	void *arg; /* passed to on_change */
};

/* Open a session with its own loop. Return EXIT_YES, or log the reason and return a status. */
enum exit_code session_open(struct session **out, const struct session_options *options);

/*
 * Like session_open, but open the given log on a shared loop. options->log is ignored, options->gid
 * is not locked, and directory must outlive the session. Return EXIT_RETRY immediately, without a
 * message, if the log is in use.
 */
enum exit_code session_open_log(struct session **out, const struct session_options *options,
				const struct participant_host *host,
				const struct log_directory *directory, unsigned number);

/*
 * Adopt tls, retain_ms and timeout_ms from options, and ignore its other members. Calls in progress
 * and the retention periods of existing transactions do not change.
 */
void session_reload(struct session *s, const struct session_options *options);

/*
 * Close the session and free its restored transactions. The caller must have freed its own
 * transactions. NULL is accepted.
 */
void session_close(struct session *s);

/* Release the participants and terminate their processes, so that no further answers arrive. */
void session_stop(struct session *s);

/*
 * Reserve an additional name until session_unlock_gid. The session must come from session_open.
 * Return 0, -EEXIST if another process holds the name or another log has it in use, or another
 * negative errno if a log that may contain it cannot be read. Only the last case sets err.
 */
[[nodiscard]] int session_lock_gid(const struct session *s, const char *gid, struct err *err);
void session_unlock_gid(const struct session *s, const char *gid);

/*
 * Find a log other than the session's own that contains this name, and open it read-only. The
 * caller closes it. Return 0, -ENOENT if there is none, -EBUSY if another process is running the
 * transaction, whose records may not be durable yet, or another negative errno.
 */
[[nodiscard]] int session_peek_other(const struct session *s, const char *gid,
				     struct decision_log **out, struct err *err);

const struct coordinator *session_coordinator(const struct session *s);

/* Return the log entry for the gid in the session's options, or NULL. */
const struct txn_entry *session_logged_entry(const struct session *s);

/* Write the ID of the transaction that session_logged_entry returns, or "" if there is none. */
void session_logged_id(const struct session *s, char id[static BRANCH_ID_BYTES + 1]);

/* Return the restored transaction with this name, or NULL. */
struct transaction *session_find_restored(const struct session *s, const char *gid);

/* Return the restored transaction at this index, or NULL if the index is past the end. */
struct transaction *session_restored_at(const struct session *s, size_t index);

/* Return whether t was unfinished when the log was opened, but could not be restored. */
bool session_has_failed_to_restore(const struct session *s, const struct txn_entry *t);

/* Return whether a restored transaction has a call or a write in progress. */
bool session_is_busy(struct session *s);

/* Return whether presumed aborts still wait for the listings of the log's participants. */
bool session_is_listing(const struct session *s);

/* Return the number of earlier transactions that have not ended, or could not be restored. */
size_t session_unfinished_count(const struct session *s);

#endif
