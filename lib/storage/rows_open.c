/*
 * Opens a file of rows. Several processes may find and create the same one at once.
 */
#include "storage/rows.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/limit.h"
#include "base/mem.h"
#include "os/clock.h"
#include "os/fd.h"
#include "storage/rows_state.h"
#include "storage/shared_file.h"

#include "base/banned.h"

enum {
	FORMAT = 3, /* of the file; rows of 2 had no sums */
	CHECKPOINT_PAGES = 128, /* so many are brought into the file with one sync */
	BEGUN_MS = 5 /* between two tries while another process begins the file */
};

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
