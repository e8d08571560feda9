/*
 * SQLite in WAL mode: readers do not wait for the writer, and a commit is one append and one sync.
 * Most processes make two or three small changes and end. What such a call takes is mostly SQL that
 * is compiled; so there is one table, and three statements for all that is done with it.
 *
 * Waiters are woken by inotify on the file that every commit touches; where that is not to be had
 * they look once a second, and so they do for owners that have died.
 */
#include "storage/rows.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sqlite3.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/limit.h"
#include "base/mem.h"
#include "codec/hash/xxh.h"
#include "os/clock.h"
#include "os/fd.h"
#include "storage/liveness_lock.h"
#include "storage/prealloc.h"
#include "storage/shared_file.h"
#include "storage/unlink_check.h"

#include "base/banned.h"

enum {
	POLL_MS = 1000, /* without a sign from inotify */
	NAMES_MS = 100, /* between two looks whether the names still mean the files */
	TURN = 0,
	FORMAT = 3, /* of the file; rows of 2 had no sums */
	CHECKPOINT_PAGES = 128, /* so many are brought into the file with one sync */
	BEGUN_MS = 5, /* between two tries while another process begins the file */
};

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

static const char *const texts[ROWS_SQL_COUNT] = {
	[ROWS_SQL_READ] = "SELECT id, sum, bytes FROM log WHERE id BETWEEN ?1 AND ?2 ORDER BY id",
	[ROWS_SQL_PUT] = "INSERT OR REPLACE INTO log VALUES (?1, ?2, ?3)",
	[ROWS_SQL_DELETE] = "DELETE FROM log WHERE id BETWEEN ?1 AND ?2",
	[ROWS_SQL_BEGIN] = "BEGIN",
	[ROWS_SQL_BEGIN_WRITE] = "BEGIN IMMEDIATE",
	[ROWS_SQL_COMMIT] = "COMMIT",
	[ROWS_SQL_ROLLBACK] = "ROLLBACK",
};

/*
 * FULL: a write to its log fell short, of which only the last one makes a transaction valid. The
 * end of a quota and of `ulimit -f` is the same, but SQLite has no word for it; errno is that of
 * the write. Nor has it one for an index of that log that gets no space. Inside of a transaction
 * that says nothing: the index may grow behind the last write.
 */
static bool is_full(const struct rows *rows, int code, int cause)
{
	int detail = sqlite3_extended_errcode(rows->db);

	return code == SQLITE_FULL ||
	       (detail == SQLITE_IOERR_WRITE && (cause == EDQUOT || cause == EFBIG)) ||
	       (detail == SQLITE_IOERR_SHMSIZE && !rows->is_open &&
		(cause == ENOSPC || cause == EDQUOT || cause == EFBIG));
}

/* A change takes milliseconds. */
static int fail_locked(struct err *err)
{
	return err_set(
		err, -EBUSY,
		"another process keeps the store locked: if it is stopped, continue or end it");
}

/* SQLite's code as one of ours, and its text. */
static int rows_fail(struct rows *rows, int code, struct err *err)
{
	int cause = errno, opening = sqlite3_system_errno(rows->db);

	if (is_full(rows, code, cause)) {
		(void)err_set_errno(err, cause == EFBIG ? -EFBIG : -ENOSPC);
		return -ENOSPC;
	}
	if (opening == EMFILE || opening == ENFILE)
		return err_set_errno(err, -opening);
	/* Of correct statements ERROR means that the schema is not as it was written. */
	if (code == SQLITE_CORRUPT || code == SQLITE_NOTADB || code == SQLITE_ERROR)
		return err_set(err, -EBADMSG, "%s", sqlite3_errmsg(rows->db));
	if (code == SQLITE_BUSY)
		return fail_locked(err);
	return err_set(err, -EIO, "%s", sqlite3_errmsg(rows->db));
}

/* Runs SQL that gives no rows. */
static int rows_execute(struct rows *rows, const char *text, struct err *err)
{
	int code = sqlite3_exec(rows->db, text, NULL, NULL, NULL);

	return code == SQLITE_OK ? 0 : rows_fail(rows, code, err);
}

/* --- Statements: compiled when they are first used, and kept. */

/* Compiles a statement when it is first used; gives SQLite's code. */
static int rows_compile(struct rows *rows, enum rows_sql which)
{
	if (rows->statements[which] != NULL)
		return SQLITE_OK;
	return sqlite3_prepare_v2(rows->db, texts[which], -1, &rows->statements[which], NULL);
}

/* One that is ready for its first row. */
static int prepare(struct rows *rows, enum rows_sql which, int64_t first, sqlite3_stmt **out,
		   struct err *err)
{
	int code = rows_compile(rows, which);

	if (code != SQLITE_OK)
		return rows_fail(rows, code, err);
	*out = rows->statements[which];
	sqlite3_bind_int64(*out, 1, first);
	return 0;
}

/* Runs a statement without rows, whose values are bound. */
static int finish(struct rows *rows, sqlite3_stmt *s, struct err *err)
{
	int code = sqlite3_step(s);
	int r = code == SQLITE_DONE ? 0 : rows_fail(rows, code, err);

	sqlite3_reset(s);
	return r;
}

/* Runs one without values. */
static int run(struct rows *rows, enum rows_sql which, struct err *err)
{
	int code = rows_compile(rows, which);

	return code == SQLITE_OK ? finish(rows, rows->statements[which], err)
				 : rows_fail(rows, code, err);
}

/* --- Transactions. */

/* Of the last commit. */
static struct timespec last_change(const struct rows *rows)
{
	struct stat info = { .st_size = 0 }; /* what it stays where there is none */

	(void)stat(rows->wal_path, &info);
	return info.st_mtim;
}

/*
 * SQLite lets writers sleep, longer and longer, and whoever wakes up at the right moment is next.
 * The kernel has a queue, and wakes the first one. As long as it moves nobody gives up. It is for
 * those who do not wait for the disk: most others have read something that must not have changed,
 * which would be so for the first in a queue alone.
 */
static int wait_turn(struct rows *rows, struct err *err)
{
	struct timespec before, now;
	int r = liveness_lock_hold(&rows->turn, TURN);

	if (r == 0)
		return 0;
	now = last_change(rows);
	do {
		before = now;
		r = liveness_lock_hold_within(&rows->turn, TURN, rows->timeout_ms);
		now = last_change(rows);
	} while (r == -EBUSY && memcmp(&before, &now, sizeof(now)) != 0);
	if (r != -EBUSY)
		return 0; /* without such a file SQLite decides */
	return fail_locked(err);
}

/* Who has waited may have a file that nobody else finds. */
static int check_names(struct rows *rows, struct err *err)
{
	uint64_t now_ms = clock_now_ms();
	int r = 0;

	if (now_ms >= rows->checked_ms + NAMES_MS)
		r = unlink_check_verify(&rows->names, err);
	if (r < 0)
		rows->checked_ms = 0; /* from now on nothing else comes of it */
	else if (now_ms >= rows->checked_ms + NAMES_MS)
		rows->checked_ms = now_ms;
	return r;
}

int rows_begin(struct rows *rows, enum rows_mode mode, struct err *err)
{
	bool is_unsynced = mode == ROWS_WRITE_NO_SYNC;
	int r = is_unsynced ? wait_turn(rows, err) : 0;

	assert(!rows->is_open);
	/* It cannot be changed inside of a transaction, and is FULL at first. */
	if (r == 0 && mode != ROWS_READ && is_unsynced != rows->is_unsynced) {
		r = rows_execute(
			rows, is_unsynced ? "PRAGMA synchronous=NORMAL" : "PRAGMA synchronous=FULL",
			err);
		rows->is_unsynced = is_unsynced;
	}
	if (r == 0)
		r = run(rows, mode == ROWS_READ ? ROWS_SQL_BEGIN : ROWS_SQL_BEGIN_WRITE, err);
	rows->is_open = r == 0;
	if (r == 0)
		r = check_names(rows, err);
	if (r < 0 && rows->is_open)
		rows_end(rows);
	else if (r < 0)
		liveness_lock_drop(&rows->turn, TURN);
	return r;
}

void rows_end(struct rows *rows)
{
	if (rows->is_open)
		(void)run(rows, ROWS_SQL_ROLLBACK, NULL); /* after a failure there may be none */
	if (rows->is_open)
		liveness_lock_drop(&rows->turn, TURN);
	rows->is_open = false;
}

int rows_commit(struct rows *rows, struct err *err)
{
	int r = run(rows, ROWS_SQL_COMMIT, err);

	if (r < 0)
		return r;
	rows->is_open = false;
	liveness_lock_drop(&rows->turn, TURN);
	/* What was written is seen only now. Whoever misses the sign looks by himself. */
	(void)utimensat(AT_FDCWD, rows->wal_path, NULL, 0);
	return 0;
}

bool rows_is_unsynced(const struct rows *rows)
{
	return rows->is_unsynced;
}

int rows_marker_fd(const struct rows *rows)
{
	return rows->turn.fd;
}

int rows_reserve_space(struct rows *rows, uint64_t bytes, struct err *err)
{
	return prealloc_reserve(rows->wal_path, bytes, err);
}

/* --- Rows. SQLite has sums for its log, but looks at them only when it recovers it. */

static int64_t sum_of(int64_t id, struct span bytes)
{
	return (int64_t)xxh64(bytes, (uint64_t)id);
}

int rows_read(struct rows *rows, int64_t first, int64_t last, rows_fn *each, void *arg,
	      struct err *err)
{
	sqlite3_stmt *s = NULL;
	int code = SQLITE_DONE, r = prepare(rows, ROWS_SQL_READ, first, &s, err);

	if (r < 0)
		return r;
	sqlite3_bind_int64(s, 2, last);
	while (r == 0 && (code = sqlite3_step(s)) == SQLITE_ROW) {
		const void *start = sqlite3_column_blob(s, 2);
		struct span bytes =
			span_of(start == NULL ? "" : start, (size_t)sqlite3_column_bytes(s, 2));
		int64_t id = sqlite3_column_int64(s, 0);

		if (sqlite3_column_int64(s, 1) == sum_of(id, bytes))
			each(arg, id, bytes);
		else
			r = err_set(err, -EBADMSG, "row %lld is not as it was written",
				    (long long)id);
	}
	if (r == 0 && code != SQLITE_DONE)
		r = rows_fail(rows, code, err);
	sqlite3_reset(s);
	return r;
}

static void copy_row(void *arg, int64_t id, struct span bytes)
{
	(void)id;
	buf_add(arg, bytes);
}

int rows_get(struct rows *rows, int64_t id, struct buf *out, struct err *err)
{
	int r = rows_read(rows, id, id, copy_row, out, err);

	return r < 0 ? r : buf_error(out);
}

int rows_put(struct rows *rows, int64_t id, struct span bytes, struct err *err)
{
	sqlite3_stmt *s = NULL;
	int r = prepare(rows, ROWS_SQL_PUT, id, &s, err);

	if (r < 0)
		return r;
	sqlite3_bind_int64(s, 2, sum_of(id, bytes));
	sqlite3_bind_blob64(s, 3, bytes.data, bytes.len, SQLITE_STATIC);
	return finish(rows, s, err);
}

int rows_delete(struct rows *rows, int64_t first, int64_t last, struct err *err)
{
	sqlite3_stmt *s = NULL;
	int r = prepare(rows, ROWS_SQL_DELETE, first, &s, err);

	if (r < 0)
		return r;
	sqlite3_bind_int64(s, 2, last);
	return finish(rows, s, err);
}

/* --- Waiting. */

bool rows_wait(struct rows *rows, uint64_t timeout_ms, int wake_fd)
{
	struct pollfd fds[] = { { .events = POLLIN }, { .fd = wake_fd, .events = POLLIN } };
	char signs[4096];

	if (rows->inotify_fd < 0)
		rows->inotify_fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
	if (!rows->is_watched) {
		/* What was written before the watch began is seen by looking once more. */
		rows->is_watched = true;
		unlink_check_watch(&rows->names, rows->inotify_fd);
		return false;
	}
	fds[0].fd = rows->inotify_fd;
	(void)poll(fds, 2, timeout_ms < POLL_MS ? (int)timeout_ms : POLL_MS);
	while (rows->inotify_fd >= 0 && fd_read(rows->inotify_fd, signs, sizeof(signs)) > 0)
		; /* that there are signs is all they say */
	rows->checked_ms = 0;
	return fds[1].revents != 0;
}

/* --- Opening. Several processes may create the same file concurrently. */

/* 0 where there is none yet, -1 where somebody else has tables there. */
static int read_format(struct rows *rows, int *out, struct err *err)
{
	static const char text[] = "SELECT iif(user_version = 0 AND EXISTS (SELECT 1 FROM "
				   "sqlite_schema WHERE name <> 'log'), -1, user_version) "
				   "FROM pragma_user_version";
	sqlite3_stmt *s;
	int code = sqlite3_prepare_v2(rows->db, text, -1, &s, NULL);

	if (code == SQLITE_OK)
		code = sqlite3_step(s);
	if (code == SQLITE_ROW)
		*out = sqlite3_column_int(s, 0);
	sqlite3_finalize(s);
	return code == SQLITE_ROW ? 0 : rows_fail(rows, code, err);
}

/*
 * Several processes may begin the same file. SQLite, when it goes over to its log, waits for those
 * who read, but not for those who are about to do the same. Most changes are of a few short rows:
 * with small pages more of them wait for one sync.
 */
static int begin_file(struct rows *rows, const struct rows_config *config, struct err *err)
{
	static const char table[] =
		"BEGIN IMMEDIATE;"
		"CREATE TABLE IF NOT EXISTS log (id INTEGER PRIMARY KEY, sum INTEGER, "
		"bytes BLOB);"
		"PRAGMA user_version = 3;"
		"COMMIT";
	uint64_t start_ms = clock_now_ms();
	int r;

	while ((r = rows_execute(rows, "PRAGMA page_size=1024; PRAGMA journal_mode=WAL", err)) ==
		       -EBUSY &&
	       clock_now_ms() - start_ms < config->timeout_ms)
		clock_pause(BEGUN_MS);
	if (r == 0 && rows->turn.fd >= 0 && ftruncate(rows->turn.fd, 0) < 0)
		r = err_set_errno(err, -errno); /* it is about a file that was lost */
	if (r == 0)
		r = rows_execute(rows, table, err);
	return r < 0 ? r : shared_file_create_marker(config->path, err);
}

/* Whether something was committed before this file was opened. */
static bool has_commits(const struct rows *rows)
{
	struct stat note;

	return rows->turn.fd >= 0 && fstat(rows->turn.fd, &note) == 0 && note.st_size > 0;
}

/* The first statement says whether the file is one of ours: then the table is there. */
static int check_file(struct rows *rows, const struct rows_config *config, struct err *err)
{
	bool had_rows = has_commits(rows) && !config->may_replace;
	int format = 0, code = rows_compile(rows, ROWS_SQL_READ), r;

	if (code == SQLITE_OK)
		return 0;
	if (code != SQLITE_ERROR)
		return rows_fail(rows, code, err);
	r = read_format(rows, &format, err);
	if (r == 0 && format == 0 && had_rows)
		r = err_set(err, -EBADMSG, "all that was in it is gone");
	else if (r == 0 && format == 0)
		r = begin_file(rows, config, err);
	else if (r == 0 && format < 0)
		r = err_set(err, -EPROTO, "is the database of another program");
	else if (r == 0 && format != FORMAT)
		r = err_set(err, -EPROTO, "was written by %s",
			    format < FORMAT ? "an earlier version of holdfast; move it away, and "
					      "the next call says how to begin a new one"
					    : "a later version of holdfast");
	return r;
}

/*
 * The last one to close leaves the log of SQLite as it is: to bring it into the file would cost two
 * syncs a call. It is done while there is work, whenever the log has some pages.
 */
static int open_file(struct rows *rows, const struct rows_config *config, struct err *err)
{
	int wait_ms = config->timeout_ms > INT32_MAX ? INT32_MAX : (int)config->timeout_ms;
	int code;

	(void)sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0); /* only before the first file */
	code = sqlite3_open_v2(config->path, &rows->db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX,
			       NULL);
	if (code != SQLITE_OK)
		return rows_fail(rows, code, err);
	sqlite3_busy_timeout(rows->db, wait_ms);
	(void)sqlite3_db_config(rows->db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
	(void)sqlite3_wal_autocheckpoint(rows->db, CHECKPOINT_PAGES); /* it cannot fail */
	return check_file(rows, config, err);
}

/* The file by which processes show that they live; where it is not to be had SQLite does. */
static void open_marker(struct rows *rows, const char *path)
{
	int fd = shared_file_open_marker(path);

	if (fd == -ENOENT &&
	    shared_file_create_marker(path, NULL) == 0) /* the file alone was copied */
		fd = shared_file_open_marker(path);
	liveness_lock_init(&rows->turn, fd);
}

static void remember_names(struct rows *rows)
{
	static const char *const suffixes[] = { "", "-wal", "-shm", "-made" };
	struct span file = span_str(rows->wal_path);
	char *paths[UNLINK_CHECK_MAX + 1] = { NULL };

	file.len -= strlen("-wal");
	for (size_t i = 0; i < UNLINK_CHECK_MAX - (rows->turn.fd < 0); i++) {
		struct buf path = BUF_INIT(LIMIT_LOG_LINE_BYTES);

		buf_add(&path, file);
		buf_add_str(&path, suffixes[i]);
		paths[i] = buf_detach(&path, NULL);
	}
	unlink_check_set(&rows->names, paths);
	rows->checked_ms = clock_now_ms();
}

int rows_open(struct rows **out, const struct rows_config *config, struct err *err)
{
	int r = shared_file_find(config->path, config->may_replace, err);
	struct rows *rows;

	if (r < 0)
		return r;
	rows = mem_zalloc(1, sizeof(*rows));
	rows->inotify_fd = -1;
	rows->timeout_ms = config->timeout_ms;
	liveness_lock_init(&rows->turn, shared_file_open_marker(config->path));
	rows->wal_path = shared_file_sibling_path(config->path, "-wal");
	r = open_file(rows, config, err);
	if (r == 0 && rows->turn.fd < 0)
		open_marker(rows, config->path);
	if (r < 0) {
		rows_free(rows);
		return r;
	}
	remember_names(rows);
	*out = rows;
	return 0;
}

void rows_free(struct rows *rows)
{
	if (rows == NULL)
		return;
	for (size_t i = 0; i < ROWS_SQL_COUNT; i++)
		sqlite3_finalize(rows->statements[i]);
	sqlite3_close_v2(rows->db);
	(void)fd_close(rows->inotify_fd); /* it holds no data */
	liveness_lock_release(&rows->turn);
	unlink_check_release(&rows->names);
	mem_free(rows->wal_path);
	mem_free(rows);
}
