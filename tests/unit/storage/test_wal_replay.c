/*
 * Tests how the log classifies specific kinds of damage, including headers with valid checksums.
 */
#include "storage/wal.h"

#include <errno.h>
#include <fcntl.h>

#include "os/fd.h"
#include "storage/wal_format.h"

#include "unit/unit.h"

enum {
	SEED = 77,
	SEGMENT_BYTES = 4096,
	BODY_BYTES = 800,
	PER_SEGMENT = 4 /* records */
};

static struct unit_dir dir;
static struct wal_report report;

static struct wal *open_log(void)
{
	struct wal_config config = {
		.dir = dir.path, .seed = SEED, .segment_bytes = SEGMENT_BYTES, .is_resumed = true
	};
	struct wal *wal;

	assert_int_equal(wal_open(&wal, &config, &report, NULL), 0);
	return wal;
}

/* Write a log in which only the first `durable` records are known to be durable. */
static void create_log(uint64_t count, uint64_t durable)
{
	static const char body[BODY_BYTES];
	struct wal_sync sync;
	struct wal *wal;

	dir = unit_dir_make_fast();
	wal = open_log();
	for (uint64_t i = 1; i <= count; i++) {
		struct wal_record record = { WAL_ENTRY, .index = i,
					     .body = { body, sizeof(body) } };

		assert_int_equal(wal_append(wal, &record, 1), 0);
		if (i != durable && i != count)
			continue;
		assert_true(wal_sync_start(wal, &sync));
		wal_sync_run(&sync);
		sync.number = durable; /* as if the later mark had not reached the disk */
		assert_int_equal(wal_sync_end(wal, &sync), 0);
	}
	wal_close(wal);
}

/* The following functions concern the first segment, and count its records from 0. */
static int open_segment(void)
{
	char *path = unit_path(&dir, "0000000000000001.wal");
	int fd = fd_open(path, O_RDWR, 0);

	free(path);
	return fd;
}

static uint32_t header_at(uint32_t n)
{
	return WAL_HEADER_BYTES + n * (WAL_HEADER_BYTES + BODY_BYTES);
}

static void corrupt(uint32_t offset)
{
	int fd = open_segment();

	assert_int_equal(fd_write_at(fd, SPAN_LITERAL("corrupt"), offset), 0);
	fd_release(fd);
}

static void test_wal_replay__a_valid_header_that_does_not_fit_is_replaced(void **state)
{
	(void)state;
	for (int field = 0; field < 6; field++) {
		uint8_t bytes[WAL_HEADER_BYTES];
		struct wal_header h;
		int fd;

		create_log(3, 3);
		fd = open_segment();
		assert_int_equal(fd_read_at(fd, bytes, sizeof(bytes), header_at(1)), sizeof(bytes));
		assert_true(wal_header_decode(bytes, SEED, &h));
		h.number += field == 0;
		h.chain += field == 1;
		h.offset += field == 2;
		h.type = field == 3 ? 0 : field == 4 ? WAL_BASE + 1 : h.type;
		if (field == 5) /* it overlaps its copy by one byte */
			h.size = wal_copy_at(SEGMENT_BYTES, 1) - h.offset - WAL_HEADER_BYTES + 1;
		wal_header_encode(&h, SEED, bytes);
		assert_int_equal(fd_write_at(fd, span_of(bytes, sizeof(bytes)), header_at(1)), 0);
		fd_release(fd);
		wal_close(open_log());
		assert_int_equal(report.repaired, 1);
		assert_int_equal(report.records, 3);
		assert_false(report.is_forgetful);
		unit_dir_remove(&dir);
	}
}

static void expect_loss(uint64_t count, uint64_t durable, uint32_t n)
{
	create_log(count, durable);
	corrupt(header_at(n));
	corrupt(wal_copy_at(SEGMENT_BYTES, n));
	wal_close(open_log());
	assert_int_equal(report.is_forgetful, n < durable);
	assert_int_equal(report.lost_records, n < durable);
	assert_int_equal(report.records, n < durable ? count - 1 : n);
	if (n >= durable) /* any later segment is void */
		assert_int_equal(unit_dir_entries(&dir, false), 1);
	unit_dir_remove(&dir);
}

static void test_wal_replay__a_missing_record_is_a_loss_exactly_if_it_was_durable(void **state)
{
	(void)state;
	for (uint64_t count = PER_SEGMENT; count <= PER_SEGMENT + 2; count++)
		for (uint64_t durable = 1; durable <= count; durable++)
			for (uint32_t n = 0; n < PER_SEGMENT; n++)
				expect_loss(count, durable, n);
}

static void test_wal_replay__a_corrupt_body_is_a_torn_tail_unless_it_was_durable(void **state)
{
	(void)state;
	for (uint32_t n = 0; n < 3; n++) {
		create_log(3, 2);
		corrupt(header_at(n) + WAL_HEADER_BYTES);
		wal_close(open_log());
		assert_int_equal(report.lost_bodies, n < 2);
		assert_int_equal(report.was_torn, n == 2);
		unit_dir_remove(&dir);
	}
}

static void test_wal_replay__a_repaired_log_is_synced_before_it_is_resumed(void **state)
{
	const uint32_t offsets[] = { wal_copy_at(SEGMENT_BYTES, 0), header_at(2), header_at(3) };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(offsets); i++) {
		struct wal_sync sync;
		struct wal *wal;

		create_log(3, 2);
		corrupt(offsets[i]);
		wal = open_log();
		assert_false(wal_sync_start(wal, &sync));
		wal_close(wal);
		unit_dir_remove(&dir);
	}
}

static void test_wal_replay__no_descriptor_stays_open(void **state)
{
	static const struct unit_dir descriptors = { "/proc/self/fd" };
	size_t before = unit_dir_entries(&descriptors, false);

	(void)state;
	expect_loss(3 * PER_SEGMENT, 1, 1);
	assert_int_equal(unit_dir_entries(&descriptors, false), before);
}

static void test_wal_replay__a_misplaced_record_is_not_read_as_another_entry(void **state)
{
	struct buf body = BUF_INIT(BODY_BYTES);
	uint8_t bytes[WAL_HEADER_BYTES];
	struct wal_record record;
	struct wal *wal;
	int fd;

	(void)state;
	create_log(2, 2);
	wal = open_log();
	fd = open_segment();
	assert_int_equal(fd_read_at(fd, bytes, sizeof(bytes), header_at(1)), sizeof(bytes));
	assert_int_equal(fd_write_at(fd, span_of(bytes, sizeof(bytes)), header_at(0)), 0);
	fd_release(fd);
	assert_int_equal(wal_read(wal, 1, &record, &body), -EBADMSG);
	corrupt(header_at(1) + WAL_HEADER_BYTES);
	assert_int_equal(wal_read(wal, 2, &record, &body), -EBADMSG);
	buf_release(&body);
	wal_close(wal);
	unit_dir_remove(&dir);
}

static void test_wal_replay__the_largest_record_is_replayed_and_read(void **state)
{
	static char largest[LIMIT_WAL_BODY_BYTES];
	struct wal_record record = { WAL_ENTRY, .index = 1, .body = { largest, sizeof(largest) } };
	struct buf body = BUF_INIT(sizeof(largest));
	struct wal_sync sync;
	struct wal *wal;

	(void)state;
	dir = unit_dir_make_fast();
	wal = open_log();
	assert_int_equal(wal_append(wal, &record, 1), 0);
	assert_true(wal_sync_start(wal, &sync));
	wal_sync_run(&sync);
	assert_int_equal(wal_sync_end(wal, &sync), 0);
	wal_close(wal);
	wal = open_log();
	assert_int_equal(wal_read(wal, 1, &record, &body), 0);
	assert_int_equal(record.body.len, sizeof(largest));
	buf_release(&body);
	wal_close(wal);
	unit_dir_remove(&dir);
}

static void expect_forgetful(void)
{
	wal_close(open_log());
	assert_true(report.is_forgetful);
	unit_dir_remove(&dir);
}

static void test_wal_replay__a_segment_without_either_head_is_a_loss(void **state)
{
	(void)state;
	create_log(3, 3);
	corrupt(0);
	corrupt(SEGMENT_BYTES - WAL_HEADER_BYTES);
	expect_forgetful();
}

static void test_wal_replay__a_segment_that_continues_another_history_is_a_loss(void **state)
{
	const uint32_t offset = header_at(PER_SEGMENT - 1);
	uint8_t bytes[WAL_HEADER_BYTES];
	struct wal_header h;
	int fd;

	(void)state;
	create_log(PER_SEGMENT + 1, PER_SEGMENT + 1);
	fd = open_segment();
	assert_int_equal(fd_read_at(fd, bytes, sizeof(bytes), offset), sizeof(bytes));
	assert_true(wal_header_decode(bytes, SEED, &h));
	h.epoch++;
	wal_header_encode(&h, SEED, bytes);
	assert_int_equal(fd_write_at(fd, span_of(bytes, sizeof(bytes)), offset), 0);
	fd_release(fd);
	expect_forgetful();
}

/* Write a log that has only this record, which is durable. */
static void create_log_of(const struct wal_record *record)
{
	struct wal_sync sync;
	struct wal *wal;

	dir = unit_dir_make_fast();
	wal = open_log();
	assert_int_equal(wal_append(wal, record, 1), 0);
	assert_true(wal_sync_start(wal, &sync));
	wal_sync_run(&sync);
	assert_int_equal(wal_sync_end(wal, &sync), 0);
	wal_close(wal);
}

static void test_wal_replay__a_vote_without_either_copy_is_a_loss(void **state)
{
	const struct wal_record vote = { .type = WAL_STATE, .body = SPAN_LITERAL("a vote for 2") };
	const uint32_t body = header_at(0) + WAL_HEADER_BYTES;

	(void)state;
	create_log_of(&vote);
	corrupt(body);
	corrupt(body + (uint32_t)vote.body.len);
	expect_forgetful();
}

static void test_wal_replay__a_base_without_its_snapshot_is_a_loss(void **state)
{
	(void)state;
	create_log_of(&(struct wal_record){ .type = WAL_BASE, .index = 500 });
	expect_forgetful();
}
