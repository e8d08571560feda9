/*
 * Tests for a replica's limits on its history and its log.
 */
#include "replica/replica.h"
#include "replica/node.h"

#include "base/num.h"
#include "core/kv/request/limit.h"
#include "unit/unit.h"

#include "unit/fake_clock.h"
#include "unit/replicas.h"

struct tally {
	uint32_t asked, done;
};

static void count(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct tally *t = arg;

	(void)reply;
	assert_int_equal(result, REPLICA_DONE);
	t->done++;
}

static bool all_answered(struct replicas *c)
{
	const struct tally *t = c->user;

	return t->done == t->asked;
}

static void put(struct replicas *c, const char *key, const char *value)
{
	struct kv_op op = kvs_put_op(key, value);
	struct kv_entry entry = { .type = KV_ENTRY_WRITE,
				  .program = { .ops = &op, .op_count = 1 } };
	struct tally *t = c->user;

	t->asked++;
	replica_write(c->members[0].replica, &entry, REPLICAS_PATIENCE_MS, count, t);
}

enum {
	KEPT_BYTES = 100000,
	VALUE_BYTES = 1000
};

static uint64_t history_bytes(struct replicas *c)
{
	struct kv_status status;

	kv_status(replica_kv(c->members[0].replica), &status);
	return status.history_bytes;
}

static bool has_little_past(struct replicas *c)
{
	return history_bytes(c) <= KEPT_BYTES;
}

static void test_replica_limit__history_is_limited_by_its_size(void **state)
{
	struct replicas c = { .config.keep_bytes = KEPT_BYTES };
	char value[VALUE_BYTES + 1];
	struct tally t = { 0 };

	(void)state;
	memset(value, 'x', VALUE_BYTES);
	value[VALUE_BYTES] = '\0';
	replicas_make(&c, "raft", 1);
	c.user = &t;
	for (int i = 0; i < 1000; i++)
		put(&c, i % 2 == 0 ? "a" : "b", value);
	replicas_until(&c, all_answered);
	assert_true(history_bytes(&c) > KEPT_BYTES);
	replicas_until(&c, has_little_past);
	assert_true(history_bytes(&c) > KEPT_BYTES / 2); /* compaction is not excessive */
	replicas_end(&c);
}

enum {
	LARGE_BYTES = 100000,
	LARGE_VALUES = 200
};

static bool has_small_log(struct replicas *c)
{
	struct replica_status status;

	replica_status(c->members[0].replica, &status);
	return status.log_bytes < LARGE_VALUES * LARGE_BYTES / 2;
}

/*
 * The log is trimmed by size, although it has fewer entries than are retained for lagging members.
 */
static void test_replica_limit__a_few_large_entries_are_trimmed_from_the_log(void **state)
{
	char *value = calloc(1, LARGE_BYTES + 1);

	(void)state;
	assert_non_null(value);
	memset(value, 'x', LARGE_BYTES);
	for (size_t i = 0; core_protocols[i] != NULL; i++) {
		struct replicas c = { .config.snapshot_log_bytes = 2 << 20,
				      .config.log_file_bytes = 1 << 20 };
		struct tally t = { 0 };

		replicas_make(&c, core_protocols[i]->name, 1);
		c.user = &t;
		for (int k = 0; k < LARGE_VALUES; k++) {
			put(&c, "a", value);
			if (k % 10 == 0)
				replicas_until(&c, all_answered);
		}
		replicas_until(&c, all_answered);
		replicas_until(&c, has_small_log);
		replicas_end(&c);
	}
	free(value);
}

enum {
	COSTLY_WRITES = 50,
	COSTLY_MS = 20
};

static void count_slowly(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	fake_clock_advance_ms(COSTLY_MS);
	count(arg, result, reply);
}

static bool is_one_answered(struct replicas *c)
{
	return ((const struct tally *)c->user)->done > 0;
}

static bool has_snapshot(struct replicas *c)
{
	struct replica_status status;

	replica_status(c->members[0].replica, &status);
	return status.snapshot_index > 0;
}

static uint64_t revision(struct replicas *c)
{
	struct kv_status status;

	kv_status(replica_kv(c->members[0].replica), &status);
	return status.revision;
}

/* A snapshot is due all the time, but one with a part of the batch would lose the other part. */
static void test_replica_limit__a_costly_batch_is_applied_over_many_turns(void **state)
{
	struct kv_op op = kvs_put_op("a", "1");
	struct kv_entry entry = { .type = KV_ENTRY_WRITE,
				  .program = { .ops = &op, .op_count = 1 } };

	(void)state;
	for (size_t i = 0; core_protocols[i] != NULL; i++) {
		struct replicas c = { .config.snapshot_log_bytes = 1 };
		struct tally t = { .asked = COSTLY_WRITES };

		replicas_make(&c, core_protocols[i]->name, 1);
		c.user = &t;
		for (int k = 0; k < COSTLY_WRITES; k++)
			replica_write(c.members[0].replica, &entry, REPLICAS_PATIENCE_MS,
				      count_slowly, &t);
		replicas_until(&c, is_one_answered);
		assert_int_equal(t.done, 1);
		replicas_until(&c, all_answered);
		replicas_until(&c, has_snapshot);
		replicas_stop(&c, 0);
		assert_int_equal(replicas_start(&c, 0, NULL), 0);
		put(&c, "b", "1");
		replicas_until(&c, all_answered);
		assert_int_equal(revision(&c), 1 + COSTLY_WRITES + 1);
		replicas_end(&c);
	}
}

static void expect_busy(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	(void)reply;
	assert_int_equal(result, REPLICA_BUSY);
	*(bool *)arg = true;
}

static void test_replica_limit__pending_copies_of_values_are_limited_by_the_quota(void **state)
{
	struct replicas c = { .config.quota_bytes = 10 * VALUE_BYTES };
	struct kv_op op = kvs_put_op("a", "");
	struct kv_entry copy = { .type = KV_ENTRY_WRITE, .program = { .ops = &op, .op_count = 1 } };
	char value[VALUE_BYTES + 1] = "";
	struct tally t = { 0 };
	bool was_refused = false;

	(void)state;
	op.put.ignores_value = true;
	memset(value, 'x', VALUE_BYTES);
	replicas_make(&c, "raft", 1);
	c.user = &t;
	put(&c, "a", value);
	replicas_until(&c, all_answered);
	for (int i = 0; i < 10; i++, t.asked++)
		replica_write(c.members[0].replica, &copy, REPLICAS_PATIENCE_MS, count, &t);
	replica_write(c.members[0].replica, &copy, REPLICAS_PATIENCE_MS, expect_busy, &was_refused);
	assert_true(was_refused);
	put(&c, "b", "1"); /* other writes are not affected */
	replicas_until(&c, all_answered);
	replicas_end(&c);
}

enum {
	FLOOD_VALUE_BYTES = 1 << 20,
	FLOOD_CLIENTS = 40, /* more values than a Paxos leader leaves unchosen */
	FLOOD_WRITES_MAX = 4 * FLOOD_CLIENTS,
	LINK_BYTES_PER_MS = 100000
};

/* Clients of a follower that each write a large value again as soon as the last one is done. */
struct flood {
	struct tally own; /* the leader's writes; first, for all_answered */
	uint32_t leader, asked, done;
	struct replica *follower;
	struct kv_entry entry;
	uint64_t link_free_ms[REPLICAS_MAX];
};

/* Only the leader's outgoing links are slow. */
static uint64_t leave_leader_slowly(struct replicas *c, const struct replicas_frame *frame)
{
	struct flood *flood = c->user;
	uint64_t *free_ms = &flood->link_free_ms[frame->to];

	if (frame->from != flood->leader)
		return 0;
	*free_ms = num_max(*free_ms, clock_now_ms()) + frame->size / LINK_BYTES_PER_MS;
	return *free_ms;
}

static void write_again(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct flood *flood = arg;

	(void)reply;
	assert_int_equal(result, REPLICA_DONE);
	flood->done++;
	if (flood->asked == FLOOD_WRITES_MAX)
		return;
	flood->asked++;
	replica_write(flood->follower, &flood->entry, REPLICAS_PATIENCE_MS, write_again, flood);
}

static bool is_flooded(struct replicas *c)
{
	return ((const struct flood *)c->user)->done > 0;
}

static void test_replica_limit__forwarded_writes_do_not_starve_those_of_the_leader(void **state)
{
	char *value = calloc(1, FLOOD_VALUE_BYTES + 1);
	struct kv_op large, small = kvs_put_op("b", "1");
	const struct kv_entry own = { .type = KV_ENTRY_WRITE,
				      .program = { .ops = &small, .op_count = 1 } };
	struct flood flood = { .own.asked = 1,
			       .entry = { .type = KV_ENTRY_WRITE,
					  .program = { .ops = &large, .op_count = 1 } } };
	struct replicas c = { 0 };

	(void)state;
	assert_non_null(value);
	memset(value, 'x', FLOOD_VALUE_BYTES);
	large = kvs_put_op("a", value);
	replicas_make(&c, "paxos", 2);
	replicas_until(&c, replicas_are_level);
	flood.leader = replicas_leader(&c);
	flood.follower = c.members[1 - flood.leader].replica;
	c.user = &flood;
	c.arrival_ms = leave_leader_slowly;
	for (; flood.asked < FLOOD_CLIENTS; flood.asked++)
		replica_write(flood.follower, &flood.entry, REPLICAS_PATIENCE_MS, write_again,
			      &flood);
	replicas_until(&c, is_flooded);

	replica_write(c.members[flood.leader].replica, &own, REPLICAS_PATIENCE_MS, count,
		      &flood.own);
	replicas_until(&c, all_answered);
	assert_in_range(flood.done, 1, 2 * FLOOD_CLIENTS);
	replica_cancel(flood.follower, &flood);
	replicas_end(&c);
	free(value);
}

static void count_too_large(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	uint32_t *rejected = arg;

	(void)reply;
	assert_int_equal(result, REPLICA_TOO_LARGE);
	(*rejected)++;
}

/* The first size fits into the buffer of the open batch, and the second overflows it. */
static void test_replica_limit__an_oversized_write_leaves_its_batch_intact(void **state)
{
	static const size_t sizes[] = { LIMIT_KV_ENTRY_BYTES, 3 * LIMIT_KV_ENTRY_BYTES };
	struct kv_op op = kvs_put_op("large", "");
	const struct kv_entry entry = { .type = KV_ENTRY_WRITE,
					.program = { .ops = &op, .op_count = 1 } };
	char *value = calloc(1, sizes[1]);
	struct kv_status before, after;
	struct replicas c = { 0 };
	struct tally t = { 0 };
	uint32_t rejected = 0;

	(void)state;
	assert_non_null(value);
	replicas_make(&c, "raft", 1);
	c.user = &t;
	kv_status(replica_kv(c.members[0].replica), &before);
	for (size_t i = 0; i < 2; i++) {
		op.put.value = span_of(value, sizes[i]);
		put(&c, "before", "1");
		replica_write(c.members[0].replica, &entry, REPLICAS_PATIENCE_MS, count_too_large,
			      &rejected);
		put(&c, "after", "2");
		replicas_until(&c, all_answered);
	}
	kv_status(replica_kv(c.members[0].replica), &after);
	assert_int_equal(rejected, 2);
	assert_int_equal(after.revision - before.revision, t.done);
	replicas_end(&c);
	free(value);
}
