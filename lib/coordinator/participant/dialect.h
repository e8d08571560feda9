/*
 * How databases are told what to do with a branch: templates, and the errors that say something.
 * In a template % stands for the branch's name, # for the tag of its session, both quoted, and $
 * for what `changes` has said.
 */
#ifndef COORDINATOR_PARTICIPANT_DIALECT_H
#define COORDINATOR_PARTICIPANT_DIALECT_H

#include "base/buf.h"
#include "codec/sql_text.h"
#include "net/sql/sql.h"

enum {
	DIALECT_TAG_BYTES = 63 /* what both servers keep of a tag */
};

struct dialect {
	const struct sql_driver *driver;
	enum sql_text_kind kind;
	size_t part_bytes; /* a name has two parts, the first of so many bytes; 0: one */

	/*
	 * A prepared branch belongs to its session until that ends. Else any session can end the
	 * branch, and its own is free for others.
	 */
	bool is_attached;

	const char *begin; /* tags the session, and opens the branch; the work follows */
	const char *changes; /* behind the work: a row with NULL if it changed nothing; or NULL */
	const char *changes_if_notified; /* instead, behind work that may send a notification */
	const char *prepare; /* and behind it the rows of prepared branches: this one is there */
	size_t prepare_steps; /* statements before these rows */
	const char *end_read_only; /* instead of prepare, where nothing was changed */
	const char *commit_alone; /* instead of prepare, where `outcome` tells of it; or NULL */
	const char *commit, *rollback; /* of a prepared branch, and where is_attached of any */
	const char *undo; /* before prepare; where is_attached, rollback follows */

	/*
	 * Ends the session with the tag. To be repeated until there is none: until no row comes, or
	 * the error no_session.
	 */
	const char *fence;
	unsigned no_session;

	/* A row that names the server, the same for all hosts; then those of prepared branches. */
	const char *list, *list_one;
	size_t list_column; /* that has the name, also behind prepare */

	/*
	 * Queries for the fate of a branch that is gone; NULL if the server cannot tell. They
	 * return a row: "committed", "aborted", or any other value if the fate is unknown.
	 * `outcome` may also return "promoted" after a failover. outcome_after_promotion, which
	 * may need more privileges, is then asked, and returns "lost" if the branch never reached
	 * this server.
	 */
	const char *outcome, *outcome_after_promotion;

	/* SQLSTATEs of commit and rollback: no such branch; nothing was in it. */
	const char *missing, *empty;
	const char *foreign; /* of end_read_only: it has changed another server */
	const char *taken; /* of begin: there is a branch of this name, which is another one */
};

struct dialect_values {
	const char *id, *changes;
};

void dialect_write(const struct dialect *d, const char *template,
		   const struct dialect_values *values, struct buf *out);

/*
 * The work of a branch, behind a ';' if it is not empty. -EINVAL: a statement of it would end the
 * transaction.
 */
int dialect_write_work(const struct dialect *d, struct span work, struct buf *out, struct err *err)
	__attribute__((warn_unused_result));

#endif
