/*
 * Tests that damage to the files of a row database is an error or harmless, and that crashes and
 * power failures are not mistaken for damage.
 *
 * Each commit in these tests is a numbered round, which sets some rows to that number. A reader can
 * therefore tell whether it sees exactly the state after one round.
 */
#include "storage/rows.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sqlite3.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "base/mem.h"
#include "os/clock.h"
#include "storage/commit_mark.h"
#include "storage/page_format.h"

#include "unit/unit.h"

enum {
	ROW_COUNT = 120,
	GROUPS = 40, /* round N sets the rows whose number is N modulo GROUPS */
	VALUE_BYTES = 40,
	FILE_BYTES = 1 << 20,
	BITS = 8,
	INDEX_BYTES = 32768
};

struct fixture {
	struct unit_dir dir;
	char *path;
	struct rows *rows;
};

static int open_rows(const struct fixture *f, struct rows **out)
{
	return rows_open(out, &(struct rows_config){ .path = f->path, .timeout_ms = 60000 }, NULL);
}

static int open_beside(const struct fixture *f, const char *suffix)
{
	char path[UNIT_PATH_BYTES + 16];
	int fd;

	(void)snprintf(path, sizeof(path), "%s%s", f->path, suffix);
	fd = open(path, O_RDWR);
	assert_true(fd >= 0);
	return fd;
}

static off_t size_of(int fd)
{
	struct stat info;

	assert_int_equal(fstat(fd, &info), 0);
	return info.st_size;
}

static void flip(int fd, size_t bit)
{
	char byte;

	assert_int_equal(pread(fd, &byte, 1, (off_t)(bit / BITS)), 1);
	byte ^= (char)(1 << bit % BITS);
	assert_int_equal(pwrite(fd, &byte, 1, (off_t)(bit / BITS)), 1);
}

static int set_row(struct rows *rows, uint8_t key, int round)
{
	int value[VALUE_BYTES / sizeof(int)] = { round };

	return rows_set(rows, span_of(&key, 1), span_of(value, sizeof(value)), NULL);
}

/* Return the latest round, -EILSEQ if the rows are not those of one round, or an error. */
static int scan(struct rows *rows)
{
	int rounds[ROW_COUNT], count = 0, last = 0;
	struct rows_entry entry;
	int r = rows_seek(rows, SPAN_LITERAL("\0"), ROWS_FORWARD, &entry, NULL);

	for (; r > 0; r = rows_next(rows, &entry, NULL), count++) {
		if (count == ROW_COUNT || entry.key.len != 1 || entry.key.data[0] != count ||
		    entry.value.len != VALUE_BYTES)
			return -EILSEQ;
		memcpy(&rounds[count], entry.value.data, sizeof(int));
		last = rounds[count] > last ? rounds[count] : last;
	}
	if (r < 0)
		return r;
	for (int i = 0; i < count; i++) {
		int expected = last - (last + ROW_COUNT - i) % GROUPS;

		if (rounds[i] != (expected < 0 ? 0 : expected))
			return -EILSEQ;
	}
	return count == ROW_COUNT ? last : -EILSEQ;
}

static int read_round(struct rows *rows)
{
	int r = rows_begin(rows, ROWS_READ, NULL);

	if (r == 0)
		r = scan(rows);
	rows_end(rows);
	return r;
}

/* Commit the next round, and return its number or an error. */
static int write_round(struct rows *rows, enum rows_mode mode)
{
	int r = rows_begin(rows, mode, NULL), round = r < 0 ? r : scan(rows);

	r = round < 0 ? round : 0;
	round++;
	for (int key = round % GROUPS; r == 0 && key < ROW_COUNT; key += GROUPS)
		r = set_row(rows, (uint8_t)key, round);
	if (r == 0)
		r = rows_commit(rows, NULL);
	rows_end(rows);
	return r < 0 ? r : round;
}

/* Like read_round, with a new connection. */
static int open_and_read(const struct fixture *f)
{
	struct rows *rows = NULL;
	int r = open_rows(f, &rows);

	if (r == 0)
		r = read_round(rows);
	rows_free(rows);
	return r;
}

/* Execute SQL without the checksums, as the sqlite3 program does. */
static void run_plain_sql(const struct fixture *f, const char *sql)
{
	sqlite3 *db;

	assert_int_equal(sqlite3_open(f->path, &db), SQLITE_OK);
	assert_int_equal(sqlite3_exec(db, sql, NULL, NULL, NULL), SQLITE_OK);
	assert_int_equal(sqlite3_close_v2(db), SQLITE_OK);
}

static void close_rows(struct fixture *f)
{
	rows_free(f->rows);
	f->rows = NULL;
}

/* Create an open database with round 0 in its file, and then `count` unsynced rounds in its WAL. */
static struct fixture make_fixture(int count)
{
	struct fixture f = { .dir = unit_dir_make_fast() };

	f.path = unit_path(&f.dir, "rows.db");
	assert_int_equal(open_rows(&f, &f.rows), 0);
	assert_int_equal(rows_begin(f.rows, ROWS_WRITE, NULL), 0);
	for (int key = 0; key < ROW_COUNT; key++)
		assert_int_equal(set_row(f.rows, (uint8_t)key, 0), 0);
	assert_int_equal(rows_commit(f.rows, NULL), 0);
	close_rows(&f);
	run_plain_sql(&f, "PRAGMA wal_checkpoint(TRUNCATE)");
	assert_int_equal(open_rows(&f, &f.rows), 0);
	for (int i = 1; i <= count; i++)
		assert_int_equal(write_round(f.rows, ROWS_WRITE_NO_SYNC), i);
	return f;
}

static void remove_fixture(struct fixture *f)
{
	close_rows(f);
	mem_free(f->path);
	unit_dir_remove(&f->dir);
}

/* --- Damage. */

/* While any connection is open, SQLite does not verify the checksums of the WAL. */
static void test_rows_damage__a_flipped_bit_in_a_wal_in_use_is_detected_or_harmless(void **state)
{
	struct fixture f = make_fixture(2);
	int fd = open_beside(&f, "-wal"), index_fd = open_beside(&f, "-shm");
	size_t size = (size_t)size_of(fd), refused = 0;
	static uint8_t index[INDEX_BYTES];

	(void)state;
	assert_int_equal(pread(index_fd, index, INDEX_BYTES, 0), INDEX_BYTES);
	for (size_t bit = 0; bit < size * BITS; bit += unit_is_few() ? 1001 : 23) {
		int r;

		flip(fd, bit);
		r = open_and_read(&f);
		if (r != 2 && r != -EBADMSG)
			fail_msg("byte %zu, bit %zu: %d", bit / BITS, bit % BITS, r);
		refused += r < 0;
		flip(fd, bit);
		assert_int_equal(pwrite(index_fd, index, INDEX_BYTES, 0), INDEX_BYTES);
	}
	assert_true(refused > 0);
	assert_int_equal(open_and_read(&f), 2);
	close_rows(&f);
	close(index_fd);
	close(fd);
	remove_fixture(&f);
}

static void test_rows_damage__the_first_connection_rebuilds_a_damaged_wal_index(void **state)
{
	static const char zeros[INDEX_BYTES / 2]; /* the size of the hash table, which comes last */
	struct fixture f = make_fixture(5);
	int fd = open_beside(&f, "-shm");

	(void)state;
	close_rows(&f);
	assert_int_equal(pwrite(fd, zeros, sizeof(zeros), sizeof(zeros)), sizeof(zeros));
	close(fd);
	assert_int_equal(open_and_read(&f), 5);
	remove_fixture(&f);
}

static void test_rows_damage__a_page_in_the_wrong_place_is_detected(void **state)
{
	struct fixture f = make_fixture(0);
	char page[PAGE_BYTES];
	struct rows_entry entry;
	int fd;

	(void)state;
	close_rows(&f);
	fd = open_beside(&f, "");
	/* Page 2 is the root of the table, and the last page is one of its leaves. */
	assert_int_equal(pread(fd, page, PAGE_BYTES, size_of(fd) - PAGE_BYTES), PAGE_BYTES);
	assert_int_equal(pwrite(fd, page, PAGE_BYTES, PAGE_BYTES), PAGE_BYTES);
	close(fd);
	assert_int_equal(open_rows(&f, &f.rows), 0);
	assert_int_equal(rows_begin(f.rows, ROWS_READ, NULL), 0);
	assert_int_equal(rows_seek(f.rows, SPAN_LITERAL("\0"), ROWS_FORWARD, &entry, NULL),
			 -EBADMSG);
	remove_fixture(&f);
}

static void test_rows_damage__a_truncated_file_is_detected(void **state)
{
	static const char *const suffixes[] = { "", "-wal" };

	(void)state;
	for (size_t i = 0; i < 4; i++) {
		struct fixture f = make_fixture(3);
		int fd = open_beside(&f, suffixes[i % 2]);

		if (i < 2)
			close_rows(&f);
		for (off_t size = size_of(fd) - 1; size >= 0; size -= size > 99 ? 99 : 1) {
			int r = ftruncate(fd, size) < 0 ? -errno : open_and_read(&f);

			/* The last pages of the file may be superseded by the WAL. */
			if (r != -EBADMSG && (r != 3 || i % 2 == 1 || size < 2 * PAGE_BYTES))
				fail_msg("rows.db%s with %lld bytes: %d", suffixes[i % 2],
					 (long long)size, r);
		}
		close(fd);
		remove_fixture(&f);
	}
}

/* Replace blob 2, which causes a checkpoint that cannot write the second half of the file. */
static void fail_checkpoint(void *arg)
{
	static char bytes[FILE_BYTES / 4];
	struct rlimit limit = { FILE_BYTES / 2, FILE_BYTES / 2 };
	struct rows *rows = NULL;

	(void)signal(SIGXFSZ, SIG_IGN);
	if (setrlimit(RLIMIT_FSIZE, &limit) < 0 || open_rows(arg, &rows) < 0 ||
	    rows_begin(rows, ROWS_WRITE, NULL) < 0 || rows_delete(rows, 2, NULL) < 0 ||
	    rows_put(rows, 2, span_of(memset(bytes, 1, sizeof(bytes)), sizeof(bytes)), NULL) < 0 ||
	    rows_commit(rows, NULL) < 0)
		_exit(1);
	rows_free(rows);
}

static void test_rows_damage__a_wal_that_is_lost_after_half_a_checkpoint_is_detected(void **state)
{
	struct fixture f = make_fixture(0);
	static char bytes[FILE_BYTES];
	struct unit_child child;
	int fd = open_beside(&f, "-wal");

	(void)state;
	assert_int_equal(rows_begin(f.rows, ROWS_WRITE, NULL), 0);
	assert_int_equal(rows_put(f.rows, 1, span_of(bytes, FILE_BYTES), NULL), 0);
	assert_int_equal(rows_put(f.rows, 2, span_of(bytes, FILE_BYTES / 4), NULL), 0);
	assert_int_equal(rows_commit(f.rows, NULL), 0);
	close_rows(&f);
	unit_fork(&child, fail_checkpoint, &f);
	assert_int_equal(unit_exit_code(&child), 0);
	assert_int_equal(open_and_read(&f), 0);
	assert_int_equal(ftruncate(fd, 0), 0);
	assert_int_equal(open_and_read(&f), -EBADMSG);
	close(fd);
	remove_fixture(&f);
}

static void test_rows_damage__other_programs_can_read_and_checkpoint_but_not_write(void **state)
{
	struct fixture f = make_fixture(3);

	(void)state;
	close_rows(&f);
	run_plain_sql(&f, "SELECT count(*) FROM entries"); /* closing removes the WAL */
	assert_int_equal(open_and_read(&f), 3);
	run_plain_sql(&f, "DELETE FROM entries WHERE key = x'07'");
	assert_int_equal(open_and_read(&f), -EBADMSG);
	remove_fixture(&f);
}

/* --- Power failures and crashes. */

/* Make the mark look as if it had been written before a reboot. */
static void reboot(const struct fixture *f)
{
	int fd = open_beside(f, "-made");
	struct commit_mark mark;

	assert_int_equal(commit_mark_read(fd, &mark, NULL), 0);
	mark.boot++;
	assert_int_equal(commit_mark_write(fd, &mark), 0);
	close(fd);
}

static void test_rows_damage__only_unsynced_commits_may_be_missing_after_a_reboot(void **state)
{
	struct fixture f = make_fixture(1);
	int fd = open_beside(&f, "-wal");
	off_t synced_size;

	(void)state;
	assert_int_equal(write_round(f.rows, ROWS_WRITE), 2);
	synced_size = size_of(fd);
	assert_int_equal(write_round(f.rows, ROWS_WRITE_NO_SYNC), 3);
	assert_int_equal(write_round(f.rows, ROWS_WRITE_NO_SYNC), 4);
	close_rows(&f);
	reboot(&f);
	for (off_t size = size_of(fd) - 1; size > synced_size; size -= 499) {
		assert_int_equal(ftruncate(fd, size), 0);
		assert_in_range(open_and_read(&f), 2, 3);
	}
	/* The next commit replaces the mark, although its number is lower. */
	assert_int_equal(open_rows(&f, &f.rows), 0);
	assert_int_equal(write_round(f.rows, ROWS_WRITE_NO_SYNC), 3);
	assert_int_equal(read_round(f.rows), 3);
	close_rows(&f);
	assert_int_equal(ftruncate(fd, synced_size), 0);
	assert_int_equal(open_and_read(&f), -EBADMSG);
	reboot(&f);
	assert_int_equal(open_and_read(&f), 2);
	assert_int_equal(ftruncate(fd, synced_size - 1), 0);
	assert_int_equal(open_and_read(&f), -EBADMSG);
	close(fd);
	remove_fixture(&f);
}

/* Read and write until killed, and publish each acknowledged round in *latest. */
static void work(const struct fixture *f, volatile int *latest)
{
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	for (unsigned i = 0;;) {
		struct rows *rows;
		int r = open_rows(f, &rows);

		do {
			int least = *latest;

			if (r >= 0)
				r = i % 2 == 0 ? read_round(rows)
					       : write_round(rows, ROWS_WRITE_NO_SYNC);
			if (r < least)
				_exit(r < 0 ? -r : ERANGE);
			*latest = r;
		} while (++i % 16 != 0);
		rows_free(rows);
	}
}

static void test_rows_damage__killed_processes_leave_no_damage(void **state)
{
	enum {
		WORKERS = 3
	};
	uint64_t seed = unit_seed(1);
	volatile int *latest =
		mmap(NULL, sizeof(int), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	unsigned kills = unit_is_few() ? 10 : 300;
	struct fixture f = make_fixture(0);
	pid_t pids[WORKERS] = { 0 };
	int failure = 0;

	(void)state;
	close_rows(&f);
	for (unsigned i = 0; i < kills + WORKERS; i++) {
		pid_t *pid = &pids[i % WORKERS];
		int status;

		if (*pid > 0 && kill(*pid, SIGKILL) == 0 && waitpid(*pid, &status, 0) == *pid &&
		    WIFEXITED(status))
			failure = WEXITSTATUS(status);
		if (i < kills && (*pid = fork()) == 0)
			work(&f, latest);
		clock_pause(unit_below(&seed, 4));
	}
	assert_int_equal(failure, 0);
	assert_true(open_and_read(&f) >= *latest);
	remove_fixture(&f);
}

/* --- The size of the WAL. */

/* SQLite writes such a transaction in parts, rewrites frames, and needs several index blocks. */
static void test_rows_damage__a_transaction_may_exceed_the_cache(void **state)
{
	struct buf blob = BUF_INIT(FILE_BYTES);
	struct fixture f = make_fixture(1);
	static char bytes[FILE_BYTES];
	struct rows *reader;

	(void)state;
	assert_int_equal(open_rows(&f, &reader), 0);
	assert_int_equal(rows_begin(reader, ROWS_READ, NULL), 0); /* limits the checkpoint */
	assert_int_equal(rows_begin(f.rows, ROWS_WRITE, NULL), 0);
	for (int i = 0; i < 10; i++) {
		memset(bytes, i, sizeof(bytes));
		assert_int_equal(rows_put(f.rows, i % 5, span_of(bytes, FILE_BYTES - 1), NULL), 0);
	}
	assert_int_equal(rows_commit(f.rows, NULL), 0);
	assert_int_equal(open_and_read(&f), 1);
	rows_free(reader);
	close_rows(&f);
	assert_int_equal(open_rows(&f, &f.rows), 0);
	assert_int_equal(write_round(f.rows, ROWS_WRITE), 2);
	assert_int_equal(rows_get(f.rows, 4, &blob, NULL), 0);
	assert_true(span_equal(buf_span(&blob), span_of(bytes, FILE_BYTES - 1)));
	buf_release(&blob);
	remove_fixture(&f);
}

static void test_rows_damage__the_wal_stays_small_if_each_process_commits_once(void **state)
{
	struct fixture f = make_fixture(0);
	int fd = open_beside(&f, "-wal");

	(void)state;
	for (int round = 1; round <= 200; round++) {
		close_rows(&f);
		assert_int_equal(open_rows(&f, &f.rows), 0);
		assert_int_equal(write_round(f.rows, ROWS_WRITE), round);
	}
	assert_in_range(size_of(fd), 0, 300 * PAGE_FRAME_BYTES);
	close(fd);
	remove_fixture(&f);
}
