/*
 * Tests for the pending reads of a follower whose disk is slow.
 */
#include "replica/reads.h"

#include "unit/unit.h"

#include "unit/fake_clock.h"

static void record(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	(void)reply;
	*(enum replica_result *)arg = result;
}

static void test_reads__a_read_before_a_write_fails_only_if_the_disk_stalls(void **state)
{
	struct replica_node node = { .disk = REPLICA_DISK_LATE };
	struct replica_driver driver = { .node = &node };
	struct replica_lag lag = { .node = &node };
	struct replica_reads reads = {
		.node = &node, .driver = &driver, .lag = &lag, .has_caught_up = true
	};
	enum replica_result plain = REPLICA_UNKNOWN, before_write = REPLICA_UNKNOWN;

	(void)state;
	fake_clock_start();
	node.config.loop = loop_new();
	replica_reads_add(&reads, 1000, record, &plain);
	replica_reads_add_before_write(&reads, 1000, record, &before_write);
	replica_reads_submit(&reads);
	replica_reads_expire(&reads);
	assert_int_equal(plain, REPLICA_NO_LEADER);
	assert_int_equal(replica_reads_pending_count(&reads), 1);

	node.disk = REPLICA_DISK_STALLED;
	replica_reads_expire(&reads);
	assert_int_equal(before_write, REPLICA_NO_LEADER);
	replica_reads_release(&reads);
	loop_free(node.config.loop);
	fake_clock_end();
}
