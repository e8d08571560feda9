/*
 * Tests for the eviction of bodies from a replica's cache of log entries.
 */
#include "replica/log.h"

#include "base/mem.h"

#include "unit/unit.h"

enum {
	LARGE_BYTES = 1 << 20,
	LARGE_ENTRIES = 10 /* their bodies exceed the limit of the cache */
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
