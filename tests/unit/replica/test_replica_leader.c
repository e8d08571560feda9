/*
 * Tests that a working leader stays in office, with the default timeouts, despite stalls, a
 * flapping member, and slow or lossy links.
 */
#include "replica/replica.h"

#include <errno.h>

#include "replica/log.h"
#include "replica/transfer.h"

#include "unit/unit.h"

#include "unit/fake_clock.h"
#include "unit/replicas.h"

enum {
	HEARTBEAT_MS = 75,
	PROGRESS_MS = 20, /* how often net/peer reports progress on a large frame */
	LOST_ONCE_MS = 200, /* additional delay of a segment that TCP retransmits */
	LOST_TWICE_MS = 600
};

/* One direction of a connection. As in TCP, a late frame delays those behind it. */
struct path {
	uint64_t blocked_until_ms;
	uint64_t frame_count;
};

struct world {
	struct replicas cluster;
	uint32_t leader, follower; /* indexes of members */
	uint64_t epoch;
	bool is_follower_flapping;
	struct path paths[REPLICAS_MAX][REPLICAS_MAX];
	uint64_t delay_ms, bytes_per_ms; /* of every path; 0: no limit */
	bool is_lossy;
	bool is_writing;
	uint64_t until_ms, progress_ms;
};

static uint64_t arrival_ms(struct replicas *c, const struct replicas_frame *f)
{
	struct world *w = c->user;
	struct path *path = &w->paths[f->from][f->to];
	uint64_t at_ms = clock_now_ms() + w->delay_ms;

	if (w->is_lossy && ++path->frame_count % 10 == 0)
		at_ms += path->frame_count % 100 == 0 ? LOST_TWICE_MS : LOST_ONCE_MS;
	if (at_ms < path->blocked_until_ms)
		at_ms = path->blocked_until_ms;
	if (w->bytes_per_ms != 0)
		at_ms += f->size / w->bytes_per_ms;
	path->blocked_until_ms = at_ms;
	return at_ms;
}

/* Stand in for the round-trip estimate of net/peer. */
static uint64_t answer_ms(void *arg, uint64_t peer)
{
	const struct replicas_member *m = arg;
	const struct world *w = m->cluster->user;

	(void)peer;
	return 2 * w->delay_ms + (w->is_lossy ? 2 * LOST_ONCE_MS : 0);
}

/* Report each large frame in transit to both of its ends, as net/peer does. */
static void report_progress(struct world *w)
{
	struct replicas *c = &w->cluster;

	if (clock_now_ms() < w->progress_ms)
		return;
	w->progress_ms = clock_now_ms() + PROGRESS_MS;
	for (const struct replicas_frame *f = c->first; f != NULL; f = f->next) {
		if (f->size < REPLICAS_LARGE_BYTES)
			continue;
		replica_on_activity(c->members[f->to].replica, f->from + 1, f->session);
		replica_on_activity(c->members[f->from].replica, f->to + 1, f->session);
	}
}

static void assert_same_leader(struct world *w)
{
	for (uint32_t i = 0; i < w->cluster.count; i++) {
		struct replica_status status;

		if (i == w->follower && w->is_follower_flapping)
			continue;
		replica_status(w->cluster.members[i].replica, &status);
		if (status.leader != w->leader + 1 || status.epoch != w->epoch)
			replicas_print(&w->cluster);
		assert_int_equal(status.leader, w->leader + 1);
		assert_int_equal(status.epoch, w->epoch);
	}
}

/* Check the leader after every turn. Return whether the write and the waiting time are over. */
static bool is_over(struct replicas *c)
{
	struct world *w = c->user;

	report_progress(w);
	assert_same_leader(w);
	return !w->is_writing && clock_now_ms() >= w->until_ms;
}

static void run_for(struct world *w, uint64_t duration_ms)
{
	w->until_ms = clock_now_ms() + duration_ms;
	replicas_until(&w->cluster, is_over);
}

static void on_written(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct world *w = arg;

	(void)reply;
	assert_int_equal(result, REPLICA_DONE);
	w->is_writing = false;
}

static void put(struct world *w, uint32_t at, const char *value)
{
	struct kv_op op = kvs_put_op("k", value);
	struct kv_entry entry = { .type = KV_ENTRY_WRITE,
				  .program = { .ops = &op, .op_count = 1 } };

	w->is_writing = true;
	replica_write(w->cluster.members[at].replica, &entry, REPLICAS_PATIENCE_MS, on_written, w);
	replicas_until(&w->cluster, is_over);
}

/* Run the scenario on one cluster per protocol, once that cluster has elected a leader. */
static void for_each_protocol(void (*scenario)(struct world *w))
{
	for (size_t i = 0; core_protocols[i] != NULL; i++) {
		struct world w = { .cluster.config = { .election_ms = REPLICA_ELECTION_MS,
						       .heartbeat_ms = HEARTBEAT_MS,
						       .answer_ms = answer_ms } };
		struct replica_status status;

		replicas_make(&w.cluster, core_protocols[i]->name, 3);
		w.cluster.user = &w;
		w.cluster.arrival_ms = arrival_ms;
		replicas_until(&w.cluster, replicas_are_level);
		w.leader = replicas_leader(&w.cluster);
		w.follower = (w.leader + 1) % 3;
		replica_status(w.cluster.members[w.leader].replica, &status);
		w.epoch = status.epoch;
		put(&w, w.follower, "first");
		scenario(&w);
		replicas_end(&w.cluster);
	}
}

/*
 * The stalls end before, just after and long after the election timeouts of the followers. They
 * begin at varying points between two heartbeats.
 */
static void stall(struct world *w)
{
	for (uint64_t stall_ms = 50; stall_ms <= 3 * REPLICA_ELECTION_MS; stall_ms += 17) {
		fake_clock_advance_ms(stall_ms);
		run_for(w, HEARTBEAT_MS + stall_ms % HEARTBEAT_MS);
	}
}

static void test_replica_leader__survives_a_stall_of_all_members(void **state)
{
	(void)state;
	for_each_protocol(stall);
}

/*
 * Block the follower's traffic for several election timeouts, and check that it then rejoins.
 * from and to have a bit for each member whose traffic is blocked in that direction.
 */
static void partition_follower(struct world *w, unsigned from, unsigned to)
{
	const uint64_t duration_ms = 5 * REPLICA_ELECTION_MS;

	for (uint32_t i = 0; i < w->cluster.count; i++) {
		if (from & 1U << i)
			w->paths[i][w->follower].blocked_until_ms = clock_now_ms() + duration_ms;
		if (to & 1U << i)
			w->paths[w->follower][i].blocked_until_ms = clock_now_ms() + duration_ms;
	}
	w->is_follower_flapping = true;
	run_for(w, 2 * duration_ms);
	w->is_follower_flapping = false;
	put(w, w->follower, "back");
}

static void flap(struct world *w)
{
	const unsigned all = ~0U, leader = 1U << w->leader;

	partition_follower(w, all, all);
	partition_follower(w, 0, all);
	partition_follower(w, all, 0);
	partition_follower(w, leader, leader); /* the third member must refuse its vote */
}

static void test_replica_leader__survives_a_flapping_member(void **state)
{
	(void)state;
	for_each_protocol(flap);
}

/* Sending the value takes 800 ms, which is longer than any election timeout. */
static void write_large_values(struct world *w)
{
	static char value[1000000];

	memset(value, 'x', sizeof(value) - 1);
	w->delay_ms = 5;
	w->bytes_per_ms = 1250;
	put(w, w->leader, value);
	put(w, w->follower, value);
}

static void test_replica_leader__survives_a_large_value_on_slow_links(void **state)
{
	(void)state;
	for_each_protocol(write_large_values);
}

static void write_across_continents(struct world *w)
{
	w->delay_ms = 100;
	w->is_lossy = true;
	for (uint32_t i = 0; i < 10; i++) {
		run_for(w, 1000);
		put(w, i % 3, "v");
	}
}

static void test_replica_leader__survives_heavy_loss_between_distant_members(void **state)
{
	(void)state;
	for_each_protocol(write_across_continents);
}

/* A follower that has just connected measures its lag, and sends no writes until it has done so. */
static void reconnect_across_continents(struct world *w)
{
	w->delay_ms = 40;
	w->is_follower_flapping = true;
	replicas_link(&w->cluster, w->follower, w->leader, true);
	put(w, w->follower, "v");
}

static void test_replica_leader__takes_writes_from_a_distant_follower(void **state)
{
	(void)state;
	for_each_protocol(reconnect_across_continents);
}

static bool has_no_leader(struct replicas *c)
{
	return replicas_leader(c) == c->count;
}

static bool is_written_everywhere(struct replicas *c)
{
	const struct world *w = c->user;

	return !w->is_writing && replicas_are_level(c);
}

/* The log evicts and counts each body separately, so no two entries may share one. */
static void test_replica_leader__a_write_that_is_proposed_again_gets_its_own_body(void **state)
{
	struct kv_op op = kvs_put_op("k", "value");
	struct kv_entry entry = { .type = KV_ENTRY_WRITE,
				  .program = { .ops = &op, .op_count = 1 } };
	struct world w = { .is_writing = true };
	const struct core_blob *bodies[2] = { NULL };
	const struct replica_log *log;
	struct replica *leader;
	size_t count = 0;

	(void)state;
	replicas_make(&w.cluster, "raft", 2);
	w.cluster.user = &w;
	replicas_until(&w.cluster, replicas_are_level);
	leader = w.cluster.members[replicas_leader(&w.cluster)].replica;

	/* The leader steps down, and is elected again because only its log has the write. */
	replicas_link(&w.cluster, 0, 1, false);
	replica_write(leader, &entry, REPLICAS_PATIENCE_MS, on_written, &w);
	replicas_until(&w.cluster, has_no_leader);
	replicas_link(&w.cluster, 0, 1, true);
	replicas_until(&w.cluster, is_written_everywhere);

	log = replica_transfers(leader)->log;
	for (size_t i = 0; i < REPLICA_CACHE_ENTRIES && count < 2; i++)
		if (log->cache[i].blob != NULL && log->cache[i].kind == CORE_DATA)
			bodies[count++] = log->cache[i].blob;
	assert_int_equal(count, 2);
	assert_true(bodies[0] != bodies[1]);
	replicas_end(&w.cluster);
}

static void test_replica_leader__a_follower_refuses_to_move_the_leadership(void **state)
{
	struct replicas c = { 0 };
	struct replica_status status;

	(void)state;
	replicas_make(&c, "raft", 3);
	for (uint32_t i = 0; i < c.count; i++) {
		replica_status(c.members[i].replica, &status);
		if (status.leader != i + 1)
			assert_int_equal(replica_move_leader(c.members[i].replica, 1), -EPERM);
	}
	replicas_end(&c);
}
