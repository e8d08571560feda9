/*
 * What a process needs to run transactions: an event loop, a log of its own, and participants. On
 * opening it takes up what a dead process left unfinished in that log, beside its own work.
 */
#ifndef COORDINATOR_TRANSACTION_SESSION_H
#define COORDINATOR_TRANSACTION_SESSION_H

#include "base/exit.h"
#include "coordinator/transaction/transaction.h"

struct log_directory;
struct session;

struct session_options {
	const char *log; /* the folder; NULL: that of this user */
	const char *store; /* URL of the one that decides; NULL: the log does */
	bool passes_credentials; /* hooks inherit HOLDFAST_USER even if there is a store */
	const char *gid; /* takes the log that knows this name, if there is one; or NULL */
	uint64_t timeout_ms; /* to wait for a log, and for the calls of transactions */
	uint64_t retain_ms; /* retention period of new transactions */
	bool logs_failures; /* see struct coordinator */
	transaction_fn *on_change; /* of those that were left behind: not to be freed; or NULL */
	void *arg;
};

/* EXIT_YES, or the reason was logged. */
enum exit_code session_open(struct session **out, const struct session_options *options);

/* The same for one log of a folder, at once or not at all, for one of many sessions on a loop. */
enum exit_code session_open_log(struct session **out, const struct session_options *options,
				const struct participant_host *host,
				const struct log_directory *directory, unsigned number);

/* Once all transactions were freed but those that were left behind. NULL is fine. */
void session_close(struct session *s);

/* Ends participants, what they run, and the transactions that were left behind. */
void session_stop(struct session *s);

/*
 * Takes one more name, until it is dropped; of a session that session_open has made. -EEXIST:
 * another process has it, or has used it; any other error: a log that may know it cannot be read.
 */
int session_lock_gid(const struct session *s, const char *gid, struct err *err)
	__attribute__((warn_unused_result));
void session_unlock_gid(const struct session *s, const char *gid);

/*
 * Reads the other log of the folder that knows this name; the caller closes it. -ENOENT: there is
 * none. -EBUSY: another process runs the transaction, so its records may not be durable yet.
 */
int session_peek_other(const struct session *s, const char *gid, struct decision_log **out,
		       struct err *err) __attribute__((warn_unused_result));

const struct coordinator *session_coordinator(const struct session *s);

/* What the logs know of the transaction with the gid of the options; or NULL. */
const struct txn_entry *session_logged_entry(const struct session *s);

/* Write the ID of the transaction that session_logged_entry returns, or "" if there is none. */
void session_logged_id(const struct session *s, char id[static BRANCH_ID_BYTES + 1]);

/* One that was left behind and is not ended, by its name; or NULL. */
struct transaction *session_find_restored(const struct session *s, const char *gid);

struct transaction *session_restored_at(const struct session *s, size_t index); /* or NULL */

/* Whether something is under way for one of those; and how many have not ended. */
bool session_is_busy(struct session *s);
size_t session_unfinished_count(const struct session *s);

#endif
