/*
 * Tests of opening the row database while another process has it locked, or when its format is
 * foreign.
 */
#include "storage/rows.h"

#include <errno.h>
#include <pthread.h>
#include <sqlite3.h>
#include <stdatomic.h>

#include "base/mem.h"
#include "os/clock.h"

#include "unit/unit.h"

enum {
	LOOKS = 40,
	LOOK_MS = 5
};

struct opener {
	struct rows_config config;
	atomic_bool is_back;
	int result;
	struct err err;
};

static void *open_log(void *arg)
{
	struct opener *o = arg;
	struct rows *log = NULL;

	o->result = rows_open(&log, &o->config, &o->err);
	atomic_store(&o->is_back, true);
	rows_free(log);
	return NULL;
}

/* Several processes may find the store missing and try to create it concurrently. */
static void test_rows__open_waits_for_a_concurrent_creator(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	char *path = unit_path(&dir, "log.db");
	struct opener o = { .config = { .path = path, .timeout_ms = 60000 } };
	pthread_t thread;
	sqlite3 *other;

	(void)state;
	assert_int_equal(
		sqlite3_open_v2(path, &other, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE, NULL),
		SQLITE_OK);
	assert_int_equal(sqlite3_exec(other, "BEGIN IMMEDIATE", NULL, NULL, NULL), SQLITE_OK);
	assert_int_equal(pthread_create(&thread, NULL, open_log, &o), 0);
	for (unsigned i = 0; i < LOOKS && !atomic_load(&o.is_back); i++)
		clock_pause(LOOK_MS); /* long enough for an open that does not wait to fail */
	assert_int_equal(sqlite3_exec(other, "ROLLBACK", NULL, NULL, NULL), SQLITE_OK);
	assert_int_equal(pthread_join(thread, NULL), 0);
	if (o.result < 0)
		print_message("# %s\n", o.err.text);
	assert_int_equal(o.result, 0);
	sqlite3_close_v2(other);
	mem_free(path);
	unit_dir_remove(&dir);
}

static void test_rows__a_stalled_writer_is_reported_as_the_cause(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	char *path = unit_path(&dir, "log.db");
	struct rows_config config = { .path = path, .timeout_ms = 10 };
	struct rows *rows;
	struct err err;
	sqlite3 *other;

	(void)state;
	assert_int_equal(rows_open(&rows, &config, NULL), 0);
	assert_int_equal(sqlite3_open(path, &other), SQLITE_OK);
	assert_int_equal(sqlite3_exec(other, "BEGIN IMMEDIATE", NULL, NULL, NULL), SQLITE_OK);
	assert_int_equal(rows_begin(rows, ROWS_WRITE, &err), -EBUSY);
	assert_non_null(strstr(err.text, "the store is locked by another process"));
	sqlite3_close_v2(other);
	assert_int_equal(rows_begin(rows, ROWS_WRITE, &err), 0);
	rows_end(rows);
	rows_free(rows);
	mem_free(path);
	unit_dir_remove(&dir);
}

/* Such a file must not be reinitialized, because it may hold locks and counters. */
static void test_rows__a_file_of_another_version_or_program_is_rejected(void **state)
{
	static const char *const others[] = {
		"CREATE TABLE page (id INTEGER)",
		"PRAGMA page_size=1024; PRAGMA journal_mode=WAL; CREATE TABLE entries (key, value)",
	};
	struct unit_dir dir = unit_dir_make_fast();
	char *path = unit_path(&dir, "log.db");

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(others); i++) {
		struct rows_config config = { .path = path };
		struct rows *rows;
		struct err err;
		sqlite3 *db;

		assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
		assert_int_equal(sqlite3_exec(db, others[i], NULL, NULL, NULL), SQLITE_OK);
		sqlite3_close_v2(db);
		assert_int_equal(rows_open(&rows, &config, &err), -EPROTO);
		assert_non_null(strstr(err.text, "not a holdfast database"));
		assert_int_equal(unlink(path), 0);
	}
	mem_free(path);
	unit_dir_remove(&dir);
}

static void test_rows__a_scan_returns_rows_in_byte_order(void **state)
{
	static const char *const keys[] = { "b", "a", "\xff", "ab", "c" };
	struct unit_dir dir = unit_dir_make_fast();
	char *path = unit_path(&dir, "log.db");
	struct rows_config config = { .path = path, .timeout_ms = 60000 };
	struct rows *rows;
	struct rows_entry row;

	(void)state;
	assert_int_equal(rows_open(&rows, &config, NULL), 0);
	assert_int_equal(rows_begin(rows, ROWS_WRITE, NULL), 0);
	for (size_t i = 0; i < ARRAY_COUNT(keys); i++)
		assert_int_equal(rows_set(rows, span_str(keys[i]), span_of(NULL, 0), NULL), 0);
	assert_int_equal(rows_set(rows, SPAN_LITERAL("b"), SPAN_LITERAL("2"), NULL), 0);
	assert_int_equal(rows_remove(rows, SPAN_LITERAL("c"), NULL), 0);
	assert_int_equal(rows_seek(rows, SPAN_LITERAL("b"), ROWS_FORWARD, &row, NULL), 1);
	assert_span(row.value, "2");
	assert_int_equal(rows_next(rows, &row, NULL), 1);
	assert_span(row.key, "\xff");
	assert_int_equal(rows_next(rows, &row, NULL), 0);
	assert_int_equal(rows_seek(rows, SPAN_LITERAL("b"), ROWS_BACKWARD, &row, NULL), 1);
	assert_span(row.key, "ab");
	assert_int_equal(rows_next(rows, &row, NULL), 1);
	assert_span(row.key, "a");
	assert_int_equal(rows_commit(rows, NULL), 0);
	rows_free(rows);
	mem_free(path);
	unit_dir_remove(&dir);
}
