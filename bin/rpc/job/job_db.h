/*
 * The SQLite database in which `rpc serve` records its jobs: the file "jobs.db" in the state
 * directory.
 *
 * A statement writes to SQLite's write-ahead log without a sync. The change survives a crash of the
 * server at once, but survives a power failure only after the next job_db_sync. One sync covers
 * many statements.
 *
 * Functions that return int return 0 or a negative errno; -EBADMSG means corruption.
 */
#ifndef RPC_JOB_JOB_DB_H
#define RPC_JOB_JOB_DB_H

#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"

struct job_db;

/* The first two columns of a result. The caller zeroes the struct, and releases `bytes`. */
struct job_row {
	int64_t number;
	struct buf bytes;
};

/*
 * Open or create the database in a trusted directory. Close *out in any case. dir is borrowed.
 * Return -ELIBACC if SQLite cannot be loaded.
 */
[[nodiscard]] int job_db_open(struct job_db **out, const char *dir, struct err *err);

/* Close the database. This blocks. Accepts NULL. */
void job_db_close(struct job_db *db);

/*
 * Run a statement, which must be a string constant. `types` has a letter for each parameter: n for
 * int64_t, t for a string and b for struct span. Unless row is NULL, store the first row of the
 * result there, or return -ENOENT. A db that is NULL has no rows.
 */
int job_db_run(struct job_db *db, struct job_row *row, const char *sql, const char *types, ...);

/* Make all earlier statements durable. This blocks, and may run on any thread. */
[[nodiscard]] int job_db_sync(struct job_db *db);

/* Return whether the log is long, or a write has failed for lack of space. */
bool job_db_wants_checkpoint(const struct job_db *db);

/* Move the log into the database. This blocks, and may run on any thread during reads. */
[[nodiscard]] int job_db_checkpoint(struct job_db *db);

/* Return whether the database or its log has been deleted. */
bool job_db_is_deleted(const struct job_db *db);

#endif
