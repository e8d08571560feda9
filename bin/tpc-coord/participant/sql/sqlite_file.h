/*
 * Opens the database of a sqlite: participant. Other programs may use that database, other users
 * may own its directory, and other code in this process may open and close its file.
 *
 * This module changes how SQLite locks every file in the process, so a process that uses it must
 * open no database by other means.
 */
#ifndef TPC_COORD_PARTICIPANT_SQL_SQLITE_FILE_H
#define TPC_COORD_PARTICIPANT_SQL_SQLITE_FILE_H

#include "base/err.h"
#include "storage/sqlite_library.h"

struct sqlite_file {
	sqlite3 *db; /* NULL unless the database is open */
	int fd; /* while db is set: the file, locked against other branches */
};

/*
 * Load SQLite, and make it take locks that survive when another descriptor of the file is closed.
 * Call this before sqlite_file_open, and always from the same thread. Return 0 or -ELIBACC.
 */
[[nodiscard]] int sqlite_file_load_library(struct err *err);

/*
 * Open an existing database, following only the links that os/fs/safe_path accepts. Return
 * SQLITE_OK, SQLITE_BUSY if another branch has the database open, or another SQLite result code.
 */
[[nodiscard]] int sqlite_file_open(struct sqlite_file *file, const char *path, struct err *err);

/* Close the database if it is open, which rolls back any transaction. */
void sqlite_file_close(struct sqlite_file *file);

#endif
