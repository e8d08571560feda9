/*
 * Tests of reopening a log that has unsynced records, as after kill -9. The page cache has all
 * records, so the log itself must track which are durable.
 */
#include "storage/wal.h"

#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "unit/unit.h"

static unsigned file_syncs, directory_syncs;

/* These two override the functions of the C library, to count the syncs. */
int fsync(int fd)
{
	struct stat st;

	if (fstat(fd, &st) == 0 && S_ISDIR(st.st_mode))
		directory_syncs++;
	else
		file_syncs++;
	return (int)syscall(SYS_fsync, fd);
}

int fdatasync(int fd)
{
	return fsync(fd);
}

static void count(void *arg, const struct wal_record *record)
{
	size_t *seen = arg;

	assert_int_equal(record->index, ++*seen);
	assert_false(record->is_lost);
}

static struct wal *open_log(const struct unit_dir *dir, size_t *seen)
{
	struct wal_config config = { .dir = dir->path,
				     .seed = 77,
				     .segment_bytes = 4096,
				     .is_resumed = true,
				     .replay = count,
				     .arg = seen };
	struct wal_report report;
	struct wal *wal;

	*seen = 0;
	assert_int_equal(wal_open(&wal, &config, &report, NULL), 0);
	assert_false(report.is_forgetful || report.was_torn);
	return wal;
}

/* Sync the log and return the number of durable records, or 0 if there was nothing to sync. */
static uint64_t sync_log(struct wal *wal)
{
	struct wal_sync sync;

	if (!wal_sync_start(wal, &sync))
		return 0;
	wal_sync_run(&sync);
	assert_int_equal(wal_sync_end(wal, &sync), 0);
	return sync.number;
}

static void test_wal_resume__a_reopened_log_knows_which_records_are_durable(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	uint64_t synced = 0;
	size_t seen;
	struct wal *wal = open_log(&dir, &seen);

	(void)state;
	for (uint64_t i = 1; i <= 300; i++) {
		const struct wal_record record = {
			.type = WAL_ENTRY, .kind = 1, .index = i, .body = span_str("body")
		};
		uint64_t bytes = wal_bytes(wal);

		assert_int_equal(wal_append(wal, &record, 1), 0);
		/* A new segment is named only by a sync. */
		directory_syncs = 0;
		if (i % 3 == 0 || wal_bytes(wal) != bytes)
			synced = sync_log(wal);
		assert_true(wal_bytes(wal) == bytes || directory_syncs > 0);
		if (i % 7 != 0)
			continue;
		wal_close(wal);
		wal = open_log(&dir, &seen);
		assert_int_equal(seen, i);
		assert_int_equal(sync_log(wal), synced == i ? 0 : i);
	}
	wal_close(wal);
	unit_dir_remove(&dir);
}

static void test_wal_resume__a_log_that_is_not_resumed_is_synced_when_it_opens(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	size_t seen;
	struct wal_config config = {
		.dir = dir.path, .seed = 77, .segment_bytes = 4096, .replay = count, .arg = &seen
	};
	struct wal_report report;
	struct wal *wal = open_log(&dir, &seen);

	(void)state;
	wal_close(wal);
	file_syncs = directory_syncs = 0;
	assert_int_equal(wal_open(&wal, &config, &report, NULL), 0);
	assert_true(file_syncs > 0 && directory_syncs > 0);
	wal_close(wal);
	unit_dir_remove(&dir);
}

/* Otherwise, the first records in that segment would wait until all its zeros are written. */
static void test_wal_resume__maintenance_syncs_the_next_segment(void **state)
{
	struct wal_record record = { .type = WAL_ENTRY, .kind = 1, .body = span_str("body") };
	struct unit_dir dir = unit_dir_make_fast();
	struct wal_maintenance chore;
	size_t seen;
	struct wal *wal = open_log(&dir, &seen);

	(void)state;
	for (record.index = 1; !wal_maintenance_start(wal, &chore); record.index++)
		assert_int_equal(wal_append(wal, &record, 1), 0);
	file_syncs = 0;
	wal_maintenance_run(&chore);
	wal_maintenance_end(wal, &chore);
	assert_int_equal(file_syncs, 1);
	wal_close(wal);
	unit_dir_remove(&dir);
}
