/*
 * Tests for replicas in clusters of one and three members: acknowledged writes are never lost.
 */
#include "replica/replica.h"

#include <errno.h>
#include "replica/writes.h"

#include "unit/unit.h"

#include "unit/fake_clock.h"
#include "unit/replicas.h"

/* Counts of the submitted reads and writes, and of their results. */
struct tally {
	uint32_t asked, done, other;
	uint64_t revision;
};

static void count(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct tally *t = arg;

	if (result == REPLICA_DONE)
		t->done++;
	else
		t->other++;
	if (reply != NULL)
		t->revision = reply->revision;
}

static bool all_answered(struct replicas *c)
{
	const struct tally *t = c->user;

	return t->done + t->other == t->asked;
}

static void put(struct replicas *c, uint32_t at, const char *key, const char *value)
{
	struct kv_op op = kvs_put_op(key, value);
	struct kv_entry entry = { .type = KV_ENTRY_WRITE,
				  .program = { .ops = &op, .op_count = 1 } };
	struct tally *t = c->user;

	t->asked++;
	replica_write(c->members[at].replica, &entry, REPLICAS_PATIENCE_MS, count, t);
}

static void read_at(struct replicas *c, uint32_t at)
{
	struct tally *t = c->user;

	t->asked++;
	replica_read(c->members[at].replica, REPLICAS_PATIENCE_MS, count, t);
}

/* Return the value of a key in a member's local store. */
static const char *value_of(struct replicas *c, uint32_t at, const char *key,
			    struct kv_reply *reply)
{
	static char value[64];
	struct kv_range range = { .keys.key = span_str(key) };

	assert_int_equal(kv_range(replica_kv(c->members[at].replica), &range, reply), KV_OK);
	if (reply->item_count == 0)
		return "";
	(void)snprintf(value, sizeof(value), "%.*s", (int)reply->items[0].value.len,
		       reply->items[0].value.data);
	return value;
}

static void test_replica__a_single_member_keeps_acknowledged_writes(void **state)
{
	struct replicas c = { 0 };
	struct tally t = { 0 };
	struct kv_reply reply;
	char key[16];

	(void)state;
	kv_reply_init(&reply);
	replicas_make(&c, "raft", 1);
	c.user = &t;
	for (int round = 0; round < 3; round++) {
		for (int i = 0; i < 100; i++) {
			(void)snprintf(key, sizeof(key), "k%d", i);
			put(&c, 0, key, round == 0 ? "a" : round == 1 ? "b" : "c");
		}
		replicas_until(&c, all_answered);
		assert_int_equal(t.other, 0);
		assert_int_equal(t.revision, 1 + 100 * (round + 1));
		replicas_stop(&c, 0);
		assert_int_equal(replicas_start(&c, 0, NULL), 0);
		read_at(&c, 0);
		replicas_until(&c, all_answered);
		assert_string_equal(value_of(&c, 0, "k99", &reply), round == 0   ? "a"
								    : round == 1 ? "b"
										 : "c");
	}
	kv_reply_release(&reply);
	replicas_end(&c);
}

static bool has_first_caught_up(struct replicas *c)
{
	return replica_has_caught_up(c->members[0].replica);
}

static void test_replica__a_restarted_member_catches_up_without_a_request(void **state)
{
	struct replicas c = { 0 };
	struct tally t = { 0 };
	struct kv_reply reply;

	(void)state;
	kv_reply_init(&reply);
	replicas_make(&c, "raft", 3);
	c.user = &t;
	put(&c, 0, "k", "v");
	replicas_until(&c, all_answered);
	replicas_stop(&c, 0);
	assert_int_equal(replicas_start(&c, 0, NULL), 0);
	assert_false(has_first_caught_up(&c));
	replicas_until(&c, has_first_caught_up);
	assert_string_equal(value_of(&c, 0, "k", &reply), "v");
	kv_reply_release(&reply);
	replicas_end(&c);
}

static bool has_leader(struct replicas *c)
{
	return replicas_leader(c) < c->count;
}

/* Closed-loop clients of one member, which keep writing until they reach the wanted count. */
struct crowd {
	struct replicas *cluster;
	uint32_t written, wanted, done;
	uint64_t compacted, step_max; /* step_max: largest single compaction, in revisions */
};

static void write_again(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct kv_op op = kvs_put_op("k", "v");
	struct kv_entry entry = { .type = KV_ENTRY_WRITE,
				  .program = { .ops = &op, .op_count = 1 } };
	struct crowd *crowd = arg;

	if (reply != NULL) {
		assert_int_equal(result, REPLICA_DONE);
		crowd->done++;
	}
	if (crowd->written == crowd->wanted)
		return;
	crowd->written++;
	replica_write(crowd->cluster->members[0].replica, &entry, REPLICAS_PATIENCE_MS, write_again,
		      crowd);
}

static bool is_crowd_done(struct replicas *c)
{
	struct crowd *crowd = c->user;
	struct kv_status status;

	kv_status(replica_kv(c->members[0].replica), &status);
	if (status.compact_revision - crowd->compacted > crowd->step_max)
		crowd->step_max = status.compact_revision - crowd->compacted;
	crowd->compacted = status.compact_revision;
	return crowd->done == crowd->wanted;
}

static void test_replica__history_is_compacted_in_small_steps(void **state)
{
	struct replicas c = { .config.keep_revisions = 10000 };
	struct crowd crowd = { .cluster = &c, .wanted = 60000 };

	(void)state;
	replicas_make(&c, "raft", 1);
	c.user = &crowd;
	replicas_until(&c, has_leader);
	for (uint32_t i = 0; i < 100; i++)
		write_again(&crowd, REPLICA_DONE, NULL);
	replicas_until(&c, is_crowd_done);
	assert_in_range(crowd.step_max, 1, 1000);
	replicas_end(&c);
}

static bool is_compacted_and_announced(struct replicas *c)
{
	for (uint32_t i = 0; i < c->count; i++) {
		struct replica_status status;
		struct kv_status kv;

		replica_status(c->members[i].replica, &status);
		kv_status(replica_kv(c->members[i].replica), &kv);
		if (kv.compact_revision == 0 ||
		    strcmp(cluster_members_find(status.members, 2)->client_urls, "https://b:1") !=
			    0)
			return false;
	}
	return replicas_are_level(c);
}

static void test_replica__members_with_different_new_limits_stay_identical(void **state)
{
	struct replicas c = { 0 };
	struct tally t = { 0 };

	(void)state;
	replicas_make(&c, "paxos", 3);
	c.user = &t;
	for (uint32_t i = 0; i < 50; i++)
		put(&c, 0, "k", "v");
	replicas_until(&c, all_answered);
	for (uint32_t i = 0; i < 3; i++) {
		struct replica_settings settings = { .client_urls = i == 1 ? "https://b:1" : "",
						     .keep_revisions = 5 + 10 * i,
						     .election_ms = c.config.heartbeat_ms };

		assert_int_equal(replica_reconfigure(c.members[i].replica, &settings, NULL),
				 -EINVAL);
		settings.election_ms = 500;
		assert_int_equal(replica_reconfigure(c.members[i].replica, &settings, NULL), 0);
	}
	replicas_until(&c, is_compacted_and_announced);
	replicas_end(&c);
}

static struct kv_status store_status(struct replicas *c, uint32_t at)
{
	struct kv_status status;

	kv_status(replica_kv(c->members[at].replica), &status);
	return status;
}

static void put_many(struct replicas *c, uint32_t at)
{
	for (uint32_t i = 0; i < 50; i++)
		put(c, at, "k", "v");
	replicas_until(c, all_answered);
}

static bool is_lease_gone(struct replicas *c)
{
	return store_status(c, 0).lease_count == 0;
}

/* Return once a leader has checked the history, which it does before a new lease expires. */
static void await_housekeeping(struct replicas *c)
{
	struct kv_entry grant = { .type = KV_ENTRY_LEASE_GRANT, .lease = 1, .ttl_s = 1 };
	struct tally *t = c->user;

	t->asked++;
	replica_write(c->members[0].replica, &grant, REPLICAS_PATIENCE_MS, count, t);
	replicas_until(c, all_answered);
	replicas_until(c, is_lease_gone);
}

static bool is_history_short(struct replicas *c)
{
	struct kv_status status = store_status(c, 0);

	return status.revision - status.compact_revision <= c->config.keep_revisions;
}

static void restart_all(struct replicas *c)
{
	for (uint32_t i = 0; i < c->count; i++)
		replicas_stop(c, i);
	for (uint32_t i = 0; i < c->count; i++)
		assert_int_equal(replicas_start(c, i, NULL), 0);
}

static void test_replica__compaction_yields_to_a_client_under_any_leader_for_a_time(void **state)
{
	struct replicas c = { .config.keep_revisions = 5 };
	struct kv_entry late = { .type = KV_ENTRY_COMPACT, .revision = 2 };
	struct tally t = { 0 };
	uint32_t leader;

	(void)state;
	replicas_make(&c, "raft", 3);
	c.user = &t;
	put_many(&c, 0);
	replicas_until(&c, is_history_short);
	t.asked++;
	replica_write(c.members[0].replica, &late, REPLICAS_PATIENCE_MS, count, &t);
	put_many(&c, 0);
	replicas_until(&c, has_leader);
	leader = replicas_leader(&c);
	replicas_stop(&c, leader);
	put_many(&c, (leader + 1) % 3);
	assert_int_equal(replicas_start(&c, leader, NULL), 0);
	restart_all(&c);
	await_housekeeping(&c);
	assert_int_equal(store_status(&c, 0).compact_revision, 51 - 5);

	c.config.yield_ms = 1;
	restart_all(&c);
	put_many(&c, 0);
	replicas_until(&c, is_history_short);
	replicas_end(&c);
}

static void test_replica__compaction_yields_once_kubernetes_has_announced_its_own(void **state)
{
	struct replica_settings always = { .client_urls = "",
					   .keep_revisions = 5,
					   .auto_compact = REPLICA_COMPACT_ALWAYS };
	struct replicas c = { .config.keep_revisions = 5 };
	struct tally t = { 0 };

	(void)state;
	replicas_make(&c, "raft", 1);
	c.user = &t;
	put(&c, 0, "compact_rev_key", "0");
	put_many(&c, 0);
	await_housekeeping(&c);
	assert_int_equal(store_status(&c, 0).compact_revision, 0);
	assert_int_equal(replica_reconfigure(c.members[0].replica, &always, NULL), 0);
	replicas_until(&c, is_history_short);
	replicas_end(&c);
}

static void run_three(const char *protocol)
{
	struct replicas c = { 0 };
	struct tally t = { 0 };
	struct kv_reply reply;
	uint32_t leader;

	kv_reply_init(&reply);
	replicas_make(&c, protocol, 3);
	c.user = &t;
	/* Write to every member before a leader is elected. */
	for (uint32_t i = 0; i < 300; i++)
		put(&c, i % 3, i % 2 == 0 ? "even" : "odd", "1");
	replicas_until(&c, all_answered);
	assert_int_equal(t.other, 0);
	/* A write acknowledged by one member is visible on the next. */
	for (uint32_t i = 0; i < 3; i++) {
		put(&c, i, "last", i == 0 ? "x" : i == 1 ? "y" : "z");
		replicas_until(&c, all_answered);
		read_at(&c, (i + 1) % 3);
		replicas_until(&c, all_answered);
		assert_string_equal(value_of(&c, (i + 1) % 3, "last", &reply), i == 0   ? "x"
									       : i == 1 ? "y"
											: "z");
	}
	/*
	 * Stop the leader with writes in flight. Those submitted to the followers still complete.
	 */
	leader = replicas_leader(&c);
	for (uint32_t i = 0; i < 100; i++)
		put(&c, (leader + 1 + i % 2) % 3, "after", "2");
	replicas_stop(&c, leader);
	replicas_until(&c, all_answered);
	assert_int_equal(t.other, 0);
	assert_int_equal(t.revision, 1 + 300 + 3 + 100);
	assert_int_equal(replicas_start(&c, leader, NULL), 0);
	replicas_until(&c, replicas_are_level);
	kv_reply_release(&reply);
	replicas_end(&c);
}

static void test_replica__requests_complete_across_a_leader_change(void **state)
{
	(void)state;
	for (size_t i = 0; core_protocols[i] != NULL; i++)
		run_three(core_protocols[i]->name);
}

static void test_replica__requests_fail_without_a_quorum(void **state)
{
	struct replicas c = { 0 };
	struct tally t = { 0 };
	struct kv_op op = kvs_put_op("k", "v");
	struct kv_entry entry = { .type = KV_ENTRY_WRITE,
				  .program = { .ops = &op, .op_count = 1 } };

	(void)state;
	replicas_make(&c, "raft", 3);
	c.user = &t;
	replicas_until(&c, has_leader);
	replicas_stop(&c, 0);
	replicas_stop(&c, 1);
	t.asked = 2;
	replica_write(c.members[2].replica, &entry, 1500, count, &t);
	replica_read(c.members[2].replica, 1500, count, &t);
	replicas_until(&c, all_answered);
	assert_int_equal(t.other, 2);
	replicas_end(&c);
}

static bool has_many_batches(struct replicas *c)
{
	const struct replica_writes *writes = replica_pending_writes(c->members[0].replica);
	uint32_t count = 0;

	put(c, 0, "k", "v");
	for (const struct replica_batch *b = writes->batches; b != NULL; b = b->next)
		count++;
	return count > 2 * REPLICA_BATCHES_IN_FLIGHT;
}

/* Otherwise a write would wait for the previous batch's round trip as well as its own. */
static void test_replica__batches_are_pipelined(void **state)
{
	const struct replica_writes *writes;
	struct replicas c = { 0 };
	struct tally t = { 0 };

	(void)state;
	replicas_make(&c, "raft", 3);
	c.user = &t;
	replicas_until(&c, has_leader);
	replicas_stop(&c, 1);
	replicas_stop(&c, 2);
	replicas_until(&c, has_many_batches);
	put(&c, 0, "k", "v");
	writes = replica_pending_writes(c.members[0].replica);
	assert_true(replica_writes_seal_ms(writes) <= writes->sealed_ms + 20);
	assert_int_equal(replicas_start(&c, 1, NULL), 0);
	replicas_until(&c, all_answered);
	assert_int_equal(t.other, 0);
	replicas_end(&c);
}

/* A lagging member could respond only after catching up, while the others can respond now. */
static void test_replica__a_lagging_member_rejects_requests(void **state)
{
	struct replicas c = { 0 };
	struct tally t = { 0 };
	char large[2 * REPLICAS_LARGE_BYTES] = "";

	(void)state;
	memset(large, 'x', sizeof(large) - 1);
	replicas_make(&c, "raft", 3);
	c.user = &t;
	replicas_until(&c, has_leader);
	replicas_stop(&c, 2);
	for (int i = 0; i < 50; i++) {
		put(&c, 0, "k", large);
		replicas_until(&c, all_answered);
	}
	assert_int_equal(t.other, 0);
	c.thin = 3;
	assert_int_equal(replicas_start(&c, 2, NULL), 0);
	put(&c, 2, "k", "not written");
	read_at(&c, 2);
	replicas_until(&c, all_answered);
	assert_int_equal(t.other, 2);
	c.thin = 0;
	replicas_until(&c, replicas_are_level);
	t = (struct tally){ 0 };
	put(&c, 2, "k", "written");
	replicas_until(&c, all_answered);
	assert_int_equal(t.done, 1);
	replicas_end(&c);
}

/* With the majority gone, requests fail after leader_wait_ms instead of their full timeout. */
static void test_replica__requests_fail_fast_without_a_leader(void **state)
{
	const uint64_t long_ms = 10 * (uint64_t)REPLICAS_PATIENCE_MS;
	struct replicas c = { .config.leader_wait_ms = 1000 };
	struct tally t = { 0 };
	struct kv_op op = kvs_put_op("k", "v");
	struct kv_entry entry = { .type = KV_ENTRY_WRITE,
				  .program = { .ops = &op, .op_count = 1 } };

	(void)state;
	replicas_make(&c, "raft", 3);
	c.user = &t;
	replicas_stop(&c, 0);
	replicas_stop(&c, 1);
	t.asked = 2;
	replica_write(c.members[2].replica, &entry, long_ms, count, &t);
	replica_read(c.members[2].replica, long_ms, count, &t);
	replicas_until(&c, all_answered);
	assert_int_equal(t.other, 2);
	/* Later requests fail immediately. */
	t.asked = 4;
	replica_write(c.members[2].replica, &entry, long_ms, count, &t);
	replica_read(c.members[2].replica, long_ms, count, &t);
	assert_int_equal(t.other, 4);
	replicas_end(&c);
}

static void keep_result(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	(void)reply;
	*(enum replica_result *)arg = result;
}

static bool has_lost_its_leader(struct replicas *c)
{
	return replicas_leader(c) == c->count;
}

static bool has_two_members(struct replicas *c)
{
	struct replica_status status;

	replica_status(c->members[replicas_leader(c) % c->count].replica, &status);
	return status.members->count == 2;
}

/* The quorum is lost just after the removal has been proposed, and returns later. */
static void test_replica__a_proposed_change_is_not_refused(void **state)
{
	struct replicas c = { 0 };
	struct cluster_change change = { .type = CLUSTER_REMOVE };
	enum replica_result result = REPLICA_UNKNOWN;
	uint32_t leader, kept, removed;

	(void)state;
	replicas_make(&c, "raft", 3);
	replicas_until(&c, replicas_are_level);
	leader = replicas_leader(&c);
	kept = (leader + 1) % 3;
	removed = (leader + 2) % 3;
	replicas_link(&c, removed, leader, false);
	replicas_link(&c, removed, kept, false);
	change.member.id = removed + 1;
	replica_change(c.members[leader].replica, &change, REPLICAS_PATIENCE_MS, keep_result,
		       &result);
	replica_turn(c.members[leader].replica);
	replicas_link(&c, leader, kept, false);
	replicas_until(&c, has_lost_its_leader);
	replicas_link(&c, leader, kept, true);
	replicas_until(&c, has_two_members);
	assert_int_not_equal(result, REPLICA_REFUSED);
	replicas_end(&c);
}

static bool lease_is_over(struct replicas *c)
{
	return kv_lease_find(replica_kv(c->members[1].replica), 5) == NULL;
}

static void test_replica__an_expired_lease_deletes_its_keys(void **state)
{
	struct replicas c = { 0 };
	struct tally t = { .asked = 1 };
	struct kv_entry entry = { .type = KV_ENTRY_LEASE_GRANT, .lease = 5, .ttl_s = 1 };
	struct kv_op op = kvs_put_op("k", "v");
	struct kv_reply reply;

	(void)state;
	kv_reply_init(&reply);
	replicas_make(&c, "raft", 3);
	c.user = &t;
	replica_write(c.members[0].replica, &entry, REPLICAS_PATIENCE_MS, count, &t);
	replicas_until(&c, all_answered);
	assert_true(replica_lease_left_ms(c.members[0].replica, 5) >= 0);
	op.put.lease = 5;
	entry = (struct kv_entry){ .type = KV_ENTRY_WRITE,
				   .program = { .ops = &op, .op_count = 1 } };
	t.asked++;
	replica_write(c.members[0].replica, &entry, REPLICAS_PATIENCE_MS, count, &t);
	replicas_until(&c, all_answered);
	assert_int_equal(t.other, 0);
	replicas_until(&c, lease_is_over);
	assert_string_equal(value_of(&c, 1, "k", &reply), "");
	kv_reply_release(&reply);
	replicas_end(&c);
}

static uint64_t renewal_ms;

static bool is_renewal_due(struct replicas *c)
{
	(void)c;
	return clock_now_ms() >= renewal_ms;
}

/* Return whether a lease survives a stall if its renewal is read delay_ms after that stall. */
static bool lease_survives_stall(uint64_t delay_ms, bool do_clients_wait)
{
	struct replicas c = { 0 };
	struct tally t = { .asked = 1 };
	struct loop_turn turn = { 0 };
	struct kv_entry entry = { .type = KV_ENTRY_LEASE_GRANT, .lease = 5, .ttl_s = 2 };
	bool has_survived;

	replicas_make(&c, "raft", 1);
	c.user = &t;
	replica_write(c.members[0].replica, &entry, REPLICAS_PATIENCE_MS, count, &t);
	replicas_until(&c, all_answered);
	fake_clock_advance_ms(3000);
	/* This turn keeps waiting, because replicas_pump stops the loop in every iteration. */
	if (do_clients_wait)
		loop_turn_request(c.loop, &turn, replicas_pulse, NULL);
	renewal_ms = clock_now_ms() + delay_ms;
	replicas_until(&c, is_renewal_due);
	assert_int_equal(loop_turn_is_waiting(&turn), do_clients_wait);
	loop_turn_cancel(&turn);
	entry = (struct kv_entry){ .type = KV_ENTRY_LEASE_RENEW, .lease = 5 };
	t.asked++;
	replica_write(c.members[0].replica, &entry, REPLICAS_PATIENCE_MS, count, &t);
	replicas_until(&c, all_answered);
	has_survived = kv_lease_find(replica_kv(c.members[0].replica), 5) != NULL;
	replicas_end(&c);
	return has_survived;
}

static void test_replica__after_a_stall_expiry_waits_for_queued_renewals(void **state)
{
	(void)state;
	assert_true(lease_survives_stall(1000, true));
	assert_false(lease_survives_stall(2500, true)); /* busy clients cannot keep a lease alive */
	assert_true(lease_survives_stall(100, false));
	assert_false(lease_survives_stall(500, false));
}

/* Skip some time, give the only member another second, and return the store's number of ticks. */
static uint64_t ticks_after(struct replicas *c, uint64_t seconds)
{
	struct kv_status status;

	fake_clock_advance_ms(seconds * 1000);
	renewal_ms = clock_now_ms() + 1000;
	replicas_until(c, is_renewal_due);
	kv_status(replica_kv(c->members[0].replica), &status);
	return status.ticks;
}

/* A tick that came early would let the next leader expire a lease before its time. */
static void test_replica__ticks_keep_their_interval_and_end_with_the_long_leases(void **state)
{
	struct replicas c = { 0 };
	struct tally t = { .asked = 1 };
	struct kv_entry entry = { .type = KV_ENTRY_LEASE_GRANT,
				  .lease = 5,
				  .ttl_s = KV_TICK_S + 60 };

	(void)state;
	replicas_make(&c, "raft", 1);
	c.user = &t;
	replica_write(c.members[0].replica, &entry, REPLICAS_PATIENCE_MS, count, &t);
	replicas_until(&c, all_answered);
	assert_int_equal(ticks_after(&c, KV_TICK_S - 10), 0);
	assert_int_equal(ticks_after(&c, 20), 1);
	assert_int_equal(ticks_after(&c, 60), 1); /* the lease expires */
	assert_int_equal(ticks_after(&c, KV_TICK_S), 1);
	replicas_end(&c);
}

static bool have_ten_seconds_passed(struct replicas *c)
{
	(void)c;
	return clock_now_ms() >= 11000; /* the fake clock starts at one second */
}

/* Return the time that a member reports for lease 5, in seconds. */
static int64_t ask_time_to_live(struct replicas *c, uint32_t at)
{
	struct tally *t = c->user;

	t->asked++;
	replica_read_lease(c->members[at].replica, 5, REPLICAS_PATIENCE_MS, count, t);
	replicas_until(c, all_answered);
	assert_int_equal(t->other, 0);
	return replica_lease_left_ms(c->members[at].replica, 5) / 1000;
}

static void test_replica__followers_report_the_timer_of_the_leader(void **state)
{
	struct replicas c = { 0 };
	struct tally t = { .asked = 1 };
	struct kv_entry entry = { .type = KV_ENTRY_LEASE_GRANT, .lease = 5, .ttl_s = 100 };
	uint32_t follower, leader;
	struct err err;

	(void)state;
	replicas_make(&c, "raft", 3);
	c.user = &t;
	replica_write(c.members[0].replica, &entry, REPLICAS_PATIENCE_MS, count, &t);
	replicas_until(&c, all_answered);
	/* A member that restarts starts its own timer again. */
	leader = replicas_leader(&c);
	follower = (leader + 1) % 3;
	replicas_stop(&c, follower);
	replicas_until(&c, have_ten_seconds_passed);
	assert_int_equal(replicas_start(&c, follower, &err), 0);
	replicas_until(&c, replicas_are_level);
	assert_in_range(ask_time_to_live(&c, follower), 85, 92);
	/* So does a new leader, and the others must follow it. */
	replicas_stop(&c, leader);
	replicas_until(&c, has_leader);
	for (uint32_t i = 0; i < 3; i++)
		if (i != leader)
			assert_in_range(ask_time_to_live(&c, i), 97, 100);
	replicas_end(&c);
}

static bool has_snapshots(struct replicas *c)
{
	for (uint32_t i = 0; i < c->count; i++) {
		struct replica_status status;

		if (c->members[i].replica == NULL)
			continue;
		replica_status(c->members[i].replica, &status);
		if (status.snapshot_index == 0)
			return false;
	}
	return true;
}

static void test_replica__a_member_far_behind_receives_a_snapshot(void **state)
{
	struct replicas c = { .config.snapshot_log_bytes = 1 << 18 };
	struct tally t = { 0 };
	struct replica_status status;
	struct kv_reply reply;
	char key[16];

	(void)state;
	kv_reply_init(&reply);
	replicas_make(&c, "raft", 3);
	c.user = &t;
	replicas_until(&c, has_leader);
	replicas_stop(&c, 2);
	/* Write more entries than the core retains, with one write per batch. */
	for (int i = 0; i < 6000; i++) {
		(void)snprintf(key, sizeof(key), "k%d", i % 1000);
		put(&c, (uint32_t)i % 2, key, "value");
		if (i % 2 == 1)
			replicas_until(&c, all_answered);
	}
	replicas_until(&c, has_snapshots);
	assert_int_equal(t.other, 0);
	assert_int_equal(replicas_start(&c, 2, NULL), 0);
	replicas_until(&c, replicas_are_level);
	put(&c, 2, "back", "yes");
	replicas_until(&c, all_answered);
	assert_string_equal(value_of(&c, 2, "back", &reply), "yes");
	replica_status(c.members[2].replica, &status);
	assert_true(status.snapshot_index > 0);
	/* The member can also restart from its own files. */
	replicas_stop(&c, 2);
	assert_int_equal(replicas_start(&c, 2, NULL), 0);
	replicas_until(&c, replicas_are_level);
	kv_reply_release(&reply);
	replicas_end(&c);
}

/* As soon as a snapshot has been started, abandon it and return true. */
static bool is_snapshot_given_up(struct replicas *c)
{
	char name[32];
	char *path;
	struct replica_status status;
	bool is_begun;

	replica_status(c->members[0].replica, &status);
	(void)snprintf(name, sizeof(name), "snapshot.%016llx.new",
		       (unsigned long long)status.applied);
	path = unit_path(&c->members[0].dir, name);
	is_begun = access(path, F_OK) == 0;
	free(path);
	if (is_begun)
		replica_abandon_snapshot(c->members[0].replica);
	return is_begun;
}

static void test_replica__shutdown_does_not_wait_for_a_snapshot(void **state)
{
	struct replicas c = { .config.snapshot_log_bytes = 1 << 20 };
	struct replica_status status;
	struct tally t = { 0 };
	static char value[300000];
	char key[16];

	(void)state;
	memset(value, 'x', sizeof(value) - 1);
	replicas_make(&c, "raft", 1);
	c.user = &t;
	for (int i = 0; i < 8; i++) {
		(void)snprintf(key, sizeof(key), "k%d", i);
		put(&c, 0, key, value);
	}
	replicas_until(&c, is_snapshot_given_up);
	replica_status(c.members[0].replica, &status);
	assert_int_equal(status.snapshot_index, 0);
	replicas_end(&c);
}
