/*
 * Tests for a replica's log: the eviction of bodies from its cache, and what a sync makes durable.
 */
#include "replica/log.h"

#include <errno.h>
#include <unistd.h>

#include "base/mem.h"

#include "unit/unit.h"

enum {
	LARGE_BYTES = 1 << 20,
	LARGE_ENTRIES = 10, /* their bodies exceed the limit of the cache */
	SEGMENT_BYTES = 4096
};

static struct replica_log *new_log(void)
{
	struct replica_log *log = mem_zalloc(1, sizeof(*log));

	replica_log_init(log, NULL, NULL, NULL);
	return log;
}

static void free_log(struct replica_log *log)
{
	replica_log_release(log);
	mem_free(log);
}

/* Cache an entry as a replay does, and return its blob, which the log owns. */
static const struct core_blob *replay(struct replica_log *log, uint64_t index, uint64_t epoch,
				      enum core_kind kind)
{
	static char bytes[LARGE_BYTES];
	struct core_entry entry = { .index = index, .epoch = epoch, .kind = kind };

	entry.blob = blob_new(span_of(bytes, sizeof(bytes)), span_of(NULL, 0));
	replica_log_cache(log, &entry);
	blob_unref(entry.blob);
	replica_log_evict_bodies(log, index);
	return entry.blob;
}

static void test_replica_log__the_body_of_a_configuration_is_never_evicted(void **state)
{
	struct replica_log *log = new_log();
	const struct core_blob *configuration = replay(log, 1, 1, CORE_CONFIG);
	const struct core_blob *data = replay(log, 2, 1, CORE_DATA);

	(void)state;
	for (uint64_t index = 3; index <= LARGE_ENTRIES; index++)
		(void)replay(log, index, 1, CORE_DATA);
	assert_null(data->data);
	assert_non_null(configuration->data);
	free_log(log);
}

static void test_replica_log__entries_that_were_logged_twice_are_evicted(void **state)
{
	struct replica_log *log = new_log();
	uint64_t first_bytes;

	(void)state;
	for (uint64_t index = 1; index <= LARGE_ENTRIES; index++)
		(void)replay(log, index, 1, CORE_DATA);
	first_bytes = log->body_bytes;
	for (uint64_t index = 1; index <= LARGE_ENTRIES; index++)
		(void)replay(log, index, 2, CORE_DATA);
	assert_true(log->body_bytes <= first_bytes);
	free_log(log);
}

/* --- Syncs. */

static _Atomic uint64_t failing_sync; /* counts down to the sync that fails; 0: none */

/* These two override the functions of the C library. */
int fsync(int)
{
	if (failing_sync == 0 || --failing_sync > 0)
		return 0;
	errno = EIO;
	return -1;
}

int fdatasync(int fd)
{
	return fsync(fd);
}

static void on_synced(void *)
{
}

static void on_failure(void *, const char *)
{
}

/* Open a log with small segments, and queue `count` entries that take one segment each. */
static struct replica_log *queue_entries(struct replica_node *node, const struct unit_dir *dir,
					 uint64_t count)
{
	static const char bytes[SEGMENT_BYTES / 2];
	const struct wal_config config = { .dir = dir->path, .segment_bytes = SEGMENT_BYTES };
	struct replica_log *log = mem_zalloc(1, sizeof(*log));
	struct wal_report report;

	*node = (struct replica_node){ .config = { .loop = loop_new(), .on_failure = on_failure } };
	replica_log_init(log, node, on_synced, NULL);
	assert_int_equal(wal_open(&log->wal, &config, &report, NULL), 0);
	for (uint64_t seq = 1; seq <= count; seq++) {
		struct core_entry entry = { .index = seq, .epoch = 1, .kind = CORE_DATA };

		entry.blob = blob_new(span_of(bytes, sizeof(bytes)), span_of(NULL, 0));
		replica_log_persist(log, &(struct core_effect){
						 .seq = seq, .entries = &entry, .entry_count = 1 });
		blob_unref(entry.blob);
	}
	return log;
}

static void flush(struct replica_log *log)
{
	replica_log_flush(log);
	loop_stop(log->node->config.loop);
	(void)loop_run(log->node->config.loop); /* waits for the sync */
}

static void test_replica_log__a_sync_of_some_segments_does_not_count_for_all(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	struct replica_node node;
	struct replica_log *log = queue_entries(&node, &dir, WAL_SYNC_FILES + 1);

	(void)state;
	flush(log);
	assert_in_range(log->persisted_seq, 0, WAL_SYNC_FILES);
	flush(log);
	assert_int_equal(log->persisted_seq, WAL_SYNC_FILES + 1);
	free_log(log);
	loop_free(node.config.loop);
	unit_dir_remove(&dir);
}

static void test_replica_log__a_failed_sync_stops_the_member(void **state)
{
	(void)state;
	/* The first sync leaves two new segments. The next one syncs each, and their directory. */
	for (uint64_t call = 1; call <= 3; call++) {
		struct unit_dir dir = unit_dir_make_fast();
		struct replica_node node;
		struct replica_log *log = queue_entries(&node, &dir, WAL_SYNC_FILES + 2);

		flush(log);
		failing_sync = call;
		flush(log);
		assert_true(node.has_failed);
		assert_in_range(log->persisted_seq, 0, WAL_SYNC_FILES);
		free_log(log);
		loop_free(node.config.loop);
		unit_dir_remove(&dir);
	}
}
