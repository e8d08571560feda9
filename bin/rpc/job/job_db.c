/*
 * Opens, queries, syncs and checkpoints the SQLite database in which `rpc serve` records its jobs.
 *
 * With synchronous = NORMAL, SQLite syncs only during a checkpoint and in the first write after it.
 * A second database connection, which another thread can use, performs both the checkpoint and that
 * first write, so that the event loop does not wait for the disk.
 */
#include "bin/rpc/job/job_db.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/mem.h"
#include "os/fd.h"
#include "storage/sqlite_library.h"

#include "base/banned.h"

enum {
	STATEMENTS_MAX = 32,
	CHECKPOINT_PAGES = 2000,
	LOG_RESERVE_BYTES = 64 << 10, /* lets accepted jobs end on a full disk */
	BUSY_MS = 1000
};

/* The page size is small because every change of a job logs several pages. */
static const char setup[] =
	"PRAGMA page_size = 1024; PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL;"
	"PRAGMA secure_delete = ON; PRAGMA temp_store = MEMORY; BEGIN;"
	"CREATE TABLE IF NOT EXISTS jobs (seq INTEGER PRIMARY KEY, id TEXT UNIQUE, method TEXT,"
	" caller TEXT, key TEXT, ended_ms INTEGER, record BLOB);"
	"CREATE INDEX IF NOT EXISTS by_key ON jobs (key, method, caller);"
	"CREATE INDEX IF NOT EXISTS by_end ON jobs (ended_ms);"
	"CREATE TEMP TABLE outputs (seq INTEGER PRIMARY KEY, id TEXT UNIQUE, caller TEXT);"
	"CREATE INDEX by_caller ON outputs (caller); COMMIT";

struct job_db {
	const char *dir;
	sqlite3 *main, *checkpointer;
	int log_fd, log_pages;
	const char *texts[STATEMENTS_MAX];
	sqlite3_stmt *statements[STATEMENTS_MAX];
};

static int error_of(int code)
{
	if (code == SQLITE_OK || code == SQLITE_ROW || code == SQLITE_DONE)
		return 0;
	if (code == SQLITE_CORRUPT || code == SQLITE_NOTADB)
		return -EBADMSG;
	return code == SQLITE_FULL ? -ENOSPC : -EIO;
}

static int execute(sqlite3 *connection, const char *sql)
{
	return error_of(sqlite->sqlite3_exec(connection, sql, NULL, NULL, NULL));
}

/* The prefix keeps SQLite from reading a relative path as a URI. */
static const char *path_of(char path[static PATH_MAX], const char *dir, const char *suffix)
{
	int size = snprintf(path, PATH_MAX, "%s%s/jobs.db%s", *dir == '/' ? "" : "./", dir, suffix);

	return size < PATH_MAX ? path : "/";
}

static int open_connection(sqlite3 **out, const char *dir)
{
	char path[PATH_MAX];
	int code =
		sqlite->sqlite3_open_v2(path_of(path, dir, ""), out, SQLITE_OPEN_READWRITE, NULL);

	return error_of(code == SQLITE_OK ? sqlite->sqlite3_busy_timeout(*out, BUSY_MS) : code);
}

static int on_commit(void *arg, sqlite3 *connection, const char *name, int pages)
{
	(void)connection;
	(void)name;
	((struct job_db *)arg)->log_pages = pages;
	return SQLITE_OK;
}

/*
 * Open or create the database with both connections, and open its write-ahead log for syncing.
 * Return -EPROTO if a newer version has written the database.
 */
static int open_files(struct job_db *db)
{
	struct job_row version = { .number = 0 };
	char path[PATH_MAX];
	/* Create the file here to set its mode, which SQLite also gives to its other files. */
	int r = fd_open(path_of(path, db->dir, ""), O_RDWR | O_CREAT | O_NOFOLLOW, 0600);

	if (r < 0)
		return r;
	fd_release(r);
	r = open_connection(&db->main, db->dir);
	if (r == 0)
		r = job_db_run(db, &version, "PRAGMA user_version", ""); /* 0 until a checkpoint */
	buf_release(&version.bytes);
	if (version.number > 1) /* this program writes version 1 */
		return -EPROTO;
	if (r >= 0)
		r = execute(db->main, setup);
	if (r >= 0)
		r = open_connection(&db->checkpointer, db->dir);
	if (r >= 0)
		r = execute(db->checkpointer, "PRAGMA synchronous = NORMAL");
	if (r < 0)
		return r;
	/* Keeping the log and its index lets the next server start on a full disk. */
	(void)sqlite->sqlite3_file_control(db->main, "main", SQLITE_FCNTL_PERSIST_WAL, &(int){ 1 });
	(void)sqlite->sqlite3_wal_hook(db->main, on_commit,
				       db); /* replaces automatic checkpoints */
	db->log_fd = fd_open(path_of(path, db->dir, "-wal"), O_RDWR | O_NOFOLLOW, 0);
	if (db->log_fd < 0)
		return db->log_fd;
	(void)posix_fallocate(db->log_fd, 0, LOG_RESERVE_BYTES); /* the reserve is optional */
	r = job_db_checkpoint(db);
	return r == -ENOSPC ? 0 : r; /* jobs can still be read and adopted */
}

int job_db_open(struct job_db **out, const char *dir, struct err *err)
{
	int r = sqlite_library_load(err);

	*out = NULL;
	if (r < 0)
		return r;
	*out = mem_alloc(sizeof(**out));
	**out = (struct job_db){ .dir = dir, .log_fd = -1 };
	r = open_files(*out);
	return r < 0 ? err_set_errno(err, r) : 0;
}

void job_db_close(struct job_db *db)
{
	if (db == NULL)
		return;
	if (db->log_fd >= 0)
		(void)job_db_checkpoint(db); /* if it fails, the next server reads the log */
	for (int i = 0; i < STATEMENTS_MAX; i++)
		(void)sqlite->sqlite3_finalize(db->statements[i]);
	(void)sqlite->sqlite3_close(db->checkpointer);
	(void)sqlite->sqlite3_close(db->main);
	fd_release(db->log_fd); /* it was only synced */
	mem_free(db);
}

static int bind_next(sqlite3_stmt *s, int at, char type, va_list *args)
{
	struct span bytes;

	if (type == 'n')
		return sqlite->sqlite3_bind_int64(s, at, va_arg(*args, int64_t));
	if (type == 't')
		return sqlite->sqlite3_bind_text(s, at, va_arg(*args, const char *), -1,
						 SQLITE_STATIC);
	bytes = va_arg(*args, struct span);
	return sqlite->sqlite3_bind_blob(s, at, bytes.data, (int)bytes.len, SQLITE_STATIC);
}

int job_db_run(struct job_db *db, struct job_row *row, const char *sql, const char *types, ...)
{
	int code = SQLITE_OK, slot = 0;
	sqlite3_stmt *statement;
	va_list args;

	if (db == NULL)
		return -ENOENT;
	/* Prepared statements are cached by the address of their text. */
	while (db->texts[slot] != NULL && db->texts[slot] != sql)
		slot++;
	assert(slot + 1 < STATEMENTS_MAX);
	db->texts[slot] = sql;
	if (db->statements[slot] == NULL)
		code = sqlite->sqlite3_prepare_v2(db->main, sql, -1, &db->statements[slot], NULL);
	statement = db->statements[slot];
	va_start(args, types);
	for (int i = 0; code == SQLITE_OK && types[i] != '\0'; i++)
		code = bind_next(statement, i + 1, types[i], &args);
	va_end(args);
	if (code == SQLITE_OK)
		code = sqlite->sqlite3_step(statement);
	if (code == SQLITE_ROW && row != NULL) {
		/* A row consists of a number in column 0 and bytes in column 1. */
		const char *bytes = sqlite->sqlite3_column_blob(statement, 1);
		size_t size = (size_t)sqlite->sqlite3_column_bytes(statement, 1);

		row->number = sqlite->sqlite3_column_int64(statement, 0);
		buf_release(&row->bytes);
		buf_init(&row->bytes, size + 1);
		buf_add(&row->bytes, span_of(bytes == NULL ? "" : bytes, size));
	}
	(void)sqlite->sqlite3_reset(statement);
	if (code == SQLITE_FULL)
		db->log_pages = CHECKPOINT_PAGES; /* makes job_db_wants_checkpoint true */
	if (code == SQLITE_DONE && row != NULL) /* a row was wanted, but none matches */
		return -ENOENT;
	return error_of(code);
}

bool job_db_is_deleted(const struct job_db *db)
{
	char path[PATH_MAX];
	struct stat st;

	return fd_stat(db->log_fd, &st) < 0 || st.st_nlink == 0 ||
	       access(path_of(path, db->dir, ""), F_OK) < 0;
}

int job_db_sync(struct job_db *db)
{
	int r = fd_sync_data(db->log_fd);

	return r == 0 && job_db_is_deleted(db) ? -ENOENT : r;
}

bool job_db_wants_checkpoint(const struct job_db *db)
{
	return db->log_pages >= CHECKPOINT_PAGES;
}

int job_db_checkpoint(struct job_db *db)
{
	int r = execute(db->checkpointer, "PRAGMA user_version"); /* opens the log */

	if (r == 0)
		r = error_of(sqlite->sqlite3_wal_checkpoint_v2(
			db->checkpointer, "main", SQLITE_CHECKPOINT_RESTART, NULL, NULL));
	db->log_pages = 0;
	return r < 0 ? r : execute(db->checkpointer, "PRAGMA user_version = 1");
}
