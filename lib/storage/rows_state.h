/*
 * An open file of rows, for the files that make up this module: rows_open.c opens and begins it,
 * rows.c works with it.
 */
#ifndef STORAGE_ROWS_STATE_H
#define STORAGE_ROWS_STATE_H

#include <sqlite3.h>

#include "storage/liveness_lock.h"
#include "storage/rows.h"
#include "storage/unlink_check.h"

enum rows_sql {
	ROWS_SQL_READ,
	ROWS_SQL_PUT,
	ROWS_SQL_DELETE,
	ROWS_SQL_BEGIN,
	ROWS_SQL_BEGIN_WRITE,
	ROWS_SQL_COMMIT,
	ROWS_SQL_ROLLBACK,
	ROWS_SQL_COUNT
};

struct rows {
	sqlite3 *db;
	sqlite3_stmt *statements[ROWS_SQL_COUNT];
	char *wal_path;
	struct unlink_check names; /* of all files: a new one is another store */
	uint64_t checked_ms; /* when they were looked at; 0: the next transaction does */
	struct liveness_lock turn; /* held by the writer: its byte 0 */
	uint64_t timeout_ms;
	int inotify_fd; /* -1: none */
	bool is_watched, is_open; /* is_open: a transaction */
	bool is_unsynced; /* commits do not wait for the disk */
};

/* SQLite's code as one of ours, and its text. */
int rows_fail(struct rows *rows, int code, struct err *err);

/* Runs SQL that gives no rows. */
int rows_execute(struct rows *rows, const char *text, struct err *err);

/* Compiles a statement when it is first used; gives SQLite's code. */
int rows_compile(struct rows *rows, enum rows_sql which);

#endif
