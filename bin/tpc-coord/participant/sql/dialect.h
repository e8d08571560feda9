/*
 * Describes the SQL dialect with which one kind of database server takes part in two-phase commit:
 * templates for the statements, and the error codes that need special handling.
 *
 * A branch is the database's part of a transaction. Templates contain these placeholders:
 *
 *	%	the branch ID, quoted
 *	#	the tag, a label by which the branch's session can be found; quoted
 *	$	the result of the dialect's `changes` query: data, such as the server's
 *		transaction ID, by which the outcome of the branch can be looked up
 */
#ifndef TPC_COORD_PARTICIPANT_SQL_DIALECT_H
#define TPC_COORD_PARTICIPANT_SQL_DIALECT_H

#include "base/buf.h"
#include "codec/sql_text.h"
#include "net/sql/sql.h"
#include "bin/tpc-coord/participant/participant.h"

/* The result of `changes`, `fence` or `confirm` if a commit waits for a synchronous standby. */
#define DIALECT_STALLED "stalled"

enum {
	DIALECT_TAG_BYTES = 63 /* longest tag that both servers preserve */
};

struct dialect {
	const struct sql_driver *driver;
	enum sql_text_kind kind;
	size_t part_bytes; /* split the branch ID after this many bytes; 0: do not split */

	/*
	 * A prepared branch stays attached to its session until the session ends. If false, any
	 * session can finish the branch.
	 */
	bool is_attached;

	const char *begin; /* tags the session and begins the branch; the work follows */
	/* Follows the work, and returns a row with NULL if nothing changed. May be NULL. */
	const char *changes;
	/* Replaces `changes` if the work may send a notification. */
	const char *changes_if_notified;
	const char *prepare; /* prepares, and then lists prepared branches to confirm it */
	size_t prepare_steps; /* number of statements before that list */
	const char *end_read_only; /* replaces prepare if nothing was changed */
	const char *commit_alone; /* one-phase commit, which requires `outcome`; or NULL */
	const char *commit, *rollback; /* finish a prepared branch, or any branch if is_attached */
	/* Optional. Precedes commit and rollback in a session other than the branch's own. */
	const char *adopt;
	/* If not NULL, a row of rollback with this second column means that changes remain. */
	const char *incomplete_rollback;
	const char *undo; /* aborts an unprepared branch; if is_attached, rollback follows */

	/*
	 * Terminates the session with the tag. It is repeated until the session is gone, which
	 * shows as an empty result or as the error number no_session.
	 */
	const char *fence;
	unsigned no_session;

	/*
	 * These return a row that identifies the server, the same from every client host, followed
	 * by one row for each prepared branch.
	 */
	const char *list, *list_one;
	/* Optional. Decodes the first row of `list`, in which the identity is followed by more. */
	struct participant_replication (*read_replication)(const char *const *values, size_t count);
	size_t list_column; /* column with the branch ID, in these and in prepare */

	/*
	 * Queries for the fate of a branch that is gone; NULL if the server cannot tell. They
	 * return a row: "committed", "aborted", or any other value if the fate is unknown.
	 * `outcome` may also return "promoted" after a failover. The caller then runs
	 * outcome_after_promotion, which may need more privileges. It returns "lost" if the branch
	 * never reached this server.
	 */
	const char *outcome, *outcome_after_promotion;

	/*
	 * Optional. These wait until the synchronous standbys have all earlier commits: `confirm`
	 * for a prepared branch, and confirm_alone for a one-phase commit. `confirm` also follows
	 * `commit`, unless the second column of prepare's list was "t", which means that the server
	 * reports a canceled wait.
	 */
	const char *confirm, *confirm_alone;

	/* SQLSTATEs of commit and rollback: the branch does not exist, or has no changes. */
	const char *missing, *empty;
	const char *foreign; /* SQLSTATE of end_read_only: a foreign table was changed */
	const char *taken; /* SQLSTATE of begin: another branch already has this ID */

	/* Return whether an error is a serialization failure, a deadlock or a lock timeout. */
	bool (*is_retryable)(const struct sql_answer *a);
	/* Optional. Return a better reason for the answer to a list than its own text, or "". */
	const char *(*explain_list)(const struct sql_answer *a);
};

struct dialect_values {
	const char *id, *changes; /* id expands % and #; changes expands $; neither is escaped */
};

/*
 * Write the tag of a branch's session, which is its ID if that fits. Otherwise the tag has the form
 * of an ID, with a hash as the coordinator, the branch's number, and as much of its GID as fits.
 */
void dialect_tag(const char *id, char tag[static DIALECT_TAG_BYTES + 1]);

/* Expand a template and append the result to `out`. */
void dialect_write(const struct dialect *d, const char *template,
		   const struct dialect_values *values, struct buf *out);

#endif
