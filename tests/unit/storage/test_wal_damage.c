/*
 * Tests that corrupt each byte of a multi-segment log in turn. Either every record is recovered
 * intact or marked as lost, or the log reports data loss. It never loses records silently.
 */
#include "storage/wal.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "os/fd.h"

#include "unit/unit.h"

enum {
	SEED = 77,
	SMALL = 4096,
	ENTRIES = 120,
	TRIMMED = 30,
	SEEN_MAX = 256
};

struct seen {
	enum wal_type type;
	bool is_lost;
	uint64_t index, epoch;
	size_t size;
	char body[24];
};

struct log {
	struct unit_dir dir;
	struct wal_report report;
	uint64_t snapshot_index;
	struct seen seen[SEEN_MAX];
	size_t count;
};

static void see(void *arg, const struct wal_record *record)
{
	struct log *l = arg;
	struct seen *s = &l->seen[l->count++];

	assert_true(l->count <= SEEN_MAX);
	*s = (struct seen){ .type = record->type,
			    .is_lost = record->is_lost,
			    .index = record->index,
			    .epoch = record->epoch,
			    .size = record->body.len };
	assert_true(record->body.len <= sizeof(s->body));
	if (record->body.len > 0)
		memcpy(s->body, record->body.data, record->body.len);
}

/* Open the log as if a snapshot covered all trimmed entries. */
static struct wal *open_log(struct log *l, bool is_read_only)
{
	struct wal_config config = { .dir = l->dir.path,
				     .seed = SEED,
				     .segment_bytes = SMALL,
				     .snapshot_index = is_read_only ? ENTRIES : l->snapshot_index,
				     .is_resumed = true,
				     .is_read_only = is_read_only,
				     .replay = see,
				     .arg = l };
	struct wal *wal;

	l->count = 0;
	assert_int_equal(wal_open(&wal, &config, &l->report, NULL), 0);
	return wal;
}

static void sync_log(struct wal *wal)
{
	struct wal_sync sync;

	while (wal_sync_start(wal, &sync)) {
		wal_sync_run(&sync);
		assert_int_equal(wal_sync_end(wal, &sync), 0);
	}
}

/* Write state, entry and base records across several segments, then trim the first segments. */
static void fill(struct log *l)
{
	struct wal *wal = open_log(l, false);
	char body[24];

	for (uint64_t i = 1; i <= ENTRIES; i++) {
		int size = snprintf(body, sizeof(body), "body of %llu", (unsigned long long)i);
		struct wal_record records[] = {
			{ .type = WAL_ENTRY,
			  .kind = 1,
			  .index = i,
			  .epoch = 1 + i / 50,
			  .body = span_of(body, (size_t)size) },
			{ .type = i % 40 == 0 ? WAL_BASE : WAL_STATE, .body = span_str("vote") },
		};

		if (records[1].type == WAL_BASE)
			records[1] = (struct wal_record){ .type = WAL_BASE, .index = TRIMMED };
		assert_int_equal(wal_append(wal, records, i % 10 == 0 ? 2 : 1), 0);
		if (i % 7 == 0)
			sync_log(wal);
		if (i % 35 == 0) {
			wal_close(wal);
			wal = open_log(l, false);
		}
	}
	sync_log(wal);
	wal_trim(wal, TRIMMED);
	wal_close(wal);
}

/* Check that now has the same records as whole, apart from lost bodies, or reports data loss. */
static void compare(const struct log *now, const struct log *whole)
{
	size_t lost = 0;

	if (now->report.is_forgetful || now->report.gone_index > whole->report.gone_index)
		return;
	assert_int_equal(now->count, whole->count);
	for (size_t i = 0; i < now->count; i++) {
		const struct seen *a = &now->seen[i], *b = &whole->seen[i];

		assert_true(a->type == b->type && a->index == b->index && a->epoch == b->epoch);
		lost += a->is_lost;
		if (!a->is_lost)
			assert_true(a->size == b->size && memcmp(a->body, b->body, a->size) == 0);
	}
	assert_int_equal(now->report.lost_bodies, lost);
}

/*
 * Corrupt each block of piece bytes in a segment in turn. Return false if the segment does not
 * exist.
 */
static bool hurt_file(const struct log *whole, unsigned number, size_t piece, size_t *forgetful)
{
	struct log now = { .dir = whole->dir };
	uint8_t bytes[SMALL], bad[SMALL];
	size_t step = piece == 1 && unit_is_few() ? 61 : piece;
	char name[32], *path;
	int fd;

	(void)snprintf(name, sizeof(name), "%016x.wal", number);
	path = unit_path(&whole->dir, name);
	fd = fd_open(path, O_RDWR, 0);
	free(path);
	if (fd < 0)
		return false;
	assert_int_equal(fd_read_at(fd, bytes, sizeof(bytes), 0), SMALL);
	for (size_t at = 0; at < SMALL; at += step) {
		for (size_t i = 0; i < piece; i++)
			bad[i] = piece == 1 ? bytes[at] ^ (at % 2 == 0 ? 0x01 : 0xff) : 0;
		assert_int_equal(fd_write_at(fd, span_of(bad, piece), at), 0);
		wal_close(open_log(&now, true));
		compare(&now, whole);
		*forgetful += now.report.is_forgetful;
		assert_int_equal(fd_write_at(fd, span_of(&bytes[at], piece), at), 0);
	}
	fd_release(fd);
	return true;
}

static size_t hurt_all(const struct log *whole, size_t piece)
{
	unsigned files = 0;
	size_t forgetful = 0;

	for (unsigned number = 1; number <= 16; number++)
		files += hurt_file(whole, number, piece, &forgetful);
	assert_true(files >= 3);
	return forgetful;
}

static void test_wal_damage__corruption_never_shortens_a_log_silently(void **state)
{
	struct log whole = { .dir = unit_dir_make_fast() };

	(void)state;
	fill(&whole);
	wal_close(open_log(&whole, true));
	assert_true(whole.report.gone_index > 0);
	assert_true(whole.count > ENTRIES - TRIMMED);
	/* Essential data is stored twice, so a single corrupt byte cannot destroy it. */
	assert_int_equal(hurt_all(&whole, 1), 0);
	/* In segments this small, a zeroed sector can hit both copies. */
	(void)hurt_all(&whole, 512);
	(void)hurt_all(&whole, SMALL / 2);
	assert_int_not_equal(hurt_all(&whole, SMALL), 0);
	unit_dir_remove(&whole.dir);
}

/*
 * Corrupt one record header in each of more segments than a single sync covers. The headers are
 * repaired from their copies.
 */
static void test_wal_damage__repairs_to_many_segments_are_all_synced(void **state)
{
	static const char body[] = "a body as long as can be";
	struct log l = { .dir = unit_dir_make_fast() };
	struct wal *wal = open_log(&l, false);
	unsigned files = 0;

	(void)state;
	for (uint64_t i = 1; i <= SEEN_MAX - 1; i++)
		assert_int_equal(wal_append(wal,
					    &(struct wal_record){ .type = WAL_ENTRY,
								  .index = i,
								  .epoch = 1,
								  .body = span_of(body, 24) },
					    1),
				 0);
	sync_log(wal);
	wal_close(wal);
	for (unsigned number = 1; number <= 16; number++) {
		char name[32], *path;
		int fd;

		(void)snprintf(name, sizeof(name), "%016x.wal", number);
		path = unit_path(&l.dir, name);
		fd = fd_open(path, O_RDWR, 0);
		free(path);
		if (fd < 0)
			break;
		assert_int_equal(fd_write_at(fd, SPAN_LITERAL("?"), 64 + 20), 0);
		fd_release(fd);
		files++;
	}
	assert_true(files > WAL_SYNC_FILES);
	wal = open_log(&l, false);
	assert_int_equal(l.report.repaired_copies, files);
	assert_int_equal(
		wal_append(wal, &(struct wal_record){ .type = WAL_STATE, .body = span_str("vote") },
			   1),
		0);
	sync_log(wal);
	wal_close(wal);
	wal_close(open_log(&l, true));
	assert_int_equal(l.report.repaired_copies, 0);
	assert_int_equal(l.count, SEEN_MAX);
	unit_dir_remove(&l.dir);
}

/*
 * A service manager restarts a member that fails to start, so the loss must be reported every time.
 */
static void test_wal_damage__data_loss_is_reported_on_every_restart(void **state)
{
	char name[32], away[] = "away";
	unsigned files = 0;

	(void)state;
	for (unsigned number = 1; number <= 16; number++) {
		struct log l = { .dir = unit_dir_make_fast() };
		char *path, *aside = unit_path(&l.dir, away);

		fill(&l);
		l.snapshot_index = TRIMMED;
		(void)snprintf(name, sizeof(name), "%016x.wal", number);
		path = unit_path(&l.dir, name);
		if (rename(path, aside) == 0) {
			files++;
			for (int i = 0; i < 3; i++) {
				wal_close(open_log(&l, false));
				assert_true(l.report.is_forgetful);
			}
			/* Once the segment is restored, nothing is lost. */
			assert_int_equal(rename(aside, path), 0);
			wal_close(open_log(&l, false));
			assert_false(l.report.is_forgetful);
		}
		free(path);
		free(aside);
		unit_dir_remove(&l.dir);
	}
	assert_true(files >= 3);
}
