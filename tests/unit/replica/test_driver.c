/*
 * Tests that an effect of the consensus core waits until its log record is durable.
 */
#include "replica/driver.h"

#include "base/mem.h"

#include "unit/unit.h"

enum {
	RECORDS = 3
};

/* This core answers its start with one commit for each record. */
static void step(void *, const struct core_event *event, struct core_out *out)
{
	out->count = 0;
	for (uint64_t seq = 1; event->type == CORE_START && seq <= RECORDS; seq++)
		out->effects[out->count++] =
			(struct core_effect){ .type = CORE_COMMIT, .seq = seq, .index = seq };
}

static void test_driver__a_sync_releases_only_the_effects_of_its_records(void **state)
{
	const struct core_ops ops = { .step = step };
	struct replica_node node = { .config.loop = loop_new() };
	struct replica_log *log = mem_zalloc(1, sizeof(*log));
	struct replica_driver *driver = mem_zalloc(1, sizeof(*driver));

	(void)state;
	replica_driver_init(driver, &node, log, NULL, NULL);
	driver->ops = &ops;
	replica_driver_step(driver, (struct core_event){ .type = CORE_START });
	assert_int_equal(driver->commit, 0);
	for (log->persisted_seq = 0; log->persisted_seq <= RECORDS; log->persisted_seq++) {
		replica_driver_on_synced(driver);
		assert_int_equal(driver->commit, log->persisted_seq);
	}
	replica_driver_release(driver);
	mem_free(driver);
	mem_free(log);
	loop_free(node.config.loop);
}
