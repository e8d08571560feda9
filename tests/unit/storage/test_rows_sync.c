/*
 * Tests of what the row database syncs, and of the updates of its mark.
 */
#include "storage/rows.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/mem.h"

#include "unit/unit.h"

static struct unit_dir dir;
static char *path, *marker_path;
static off_t synced_size; /* of the main file at its latest sync */
static struct commit_mark synced_mark; /* in the marker file at its latest sync */

static bool is_file(const struct stat *st, const char *name)
{
	struct stat named;

	return stat(name, &named) == 0 && named.st_ino == st->st_ino;
}

static struct commit_mark read_mark(void)
{
	int fd = open(marker_path, O_RDONLY);
	struct commit_mark mark;

	assert_int_equal(commit_mark_read(fd, &mark, NULL), 0);
	close(fd);
	return mark;
}

/* These two override the functions of the C library, to record what is durable. */
int fsync(int fd)
{
	struct stat st;

	assert_int_equal(fstat(fd, &st), 0);
	if (is_file(&st, path))
		synced_size = st.st_size;
	if (is_file(&st, marker_path))
		synced_mark = read_mark();
	return (int)syscall(SYS_fsync, fd);
}

int fdatasync(int fd)
{
	return fsync(fd);
}

static void begin_write(struct rows *rows, struct span value)
{
	assert_int_equal(rows_begin(rows, ROWS_WRITE, NULL), 0);
	assert_int_equal(rows_put(rows, 1, value, NULL), 0);
}

static void commit(struct rows *rows)
{
	assert_int_equal(rows_commit(rows, NULL), 0);
	rows_end(rows);
}

/* Create a database with one commit. */
static struct rows *create(void)
{
	struct rows *rows;

	dir = unit_dir_make_fast();
	path = unit_path(&dir, "s.db");
	marker_path = unit_path(&dir, "s.db-made");
	assert_int_equal(rows_open(&rows, &(struct rows_config){ .path = path }, NULL), 0);
	begin_write(rows, SPAN_LITERAL("first"));
	commit(rows);
	return rows;
}

static void destroy(struct rows *rows)
{
	rows_free(rows);
	mem_free(path);
	mem_free(marker_path);
	unit_dir_remove(&dir);
}

/* The next commit overwrites the WAL, which had the only durable copy. */
static void test_rows_sync__a_checkpoint_syncs_the_main_file(void **state)
{
	static const char value[1 << 20]; /* causes a checkpoint */
	struct rows *rows = create();

	(void)state;
	begin_write(rows, span_of(value, sizeof(value)));
	commit(rows);
	assert_true(synced_size > (off_t)sizeof(value));
	destroy(rows);
}

/* If the old mark came back after a power failure, it would report missing commits. */
static void test_rows_sync__the_mark_of_a_lost_database_is_reset_durably(void **state)
{
	struct rows *rows = create();
	struct rows_config config = { .path = path, .may_replace = true };

	(void)state;
	rows_free(rows);
	synced_mark = read_mark();
	assert_int_not_equal(synced_mark.synced, 0);
	assert_int_equal(unlink(path), 0);
	assert_int_equal(rows_open(&rows, &config, NULL), 0);
	assert_int_equal(synced_mark.synced, 0);
	destroy(rows);
}

static void test_rows_sync__a_commit_to_a_replaced_file_keeps_the_new_mark(void **state)
{
	const struct commit_mark repaired = { .is_set = true, .last = 77, .synced = 77 };
	struct rows *rows = create();
	int fd = open(marker_path, O_WRONLY);

	(void)state;
	begin_write(rows, SPAN_LITERAL("late"));
	assert_int_equal(unlink(path), 0);
	assert_int_equal(commit_mark_write(fd, &repaired), 0);
	commit(rows);
	assert_int_equal(read_mark().last, repaired.last);
	close(fd);
	destroy(rows);
}
