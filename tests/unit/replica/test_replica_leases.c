/*
 * Tests for the lease timers of replicas: an election or a loaded snapshot gives each lease its
 * full TTL again, and no turn of the event loop visits all leases.
 *
 * The linker routes the steps through trees and the changes of timers to the counters below.
 */
#include "replica/replica.h"

#include "collections/timer_heap.h"
#include "core/kv/etcd/export.h"
#include "core/kv/lease.h"
#include "core/kv/snapshot/snapshot.h"

#include "unit/unit.h"

#include "unit/fake_clock.h"
#include "unit/replicas.h"

enum {
	MANY = 60000, /* more leases than all members together write to snapshots in one turn */
	SHORT = MANY + 1, /* the ID of the lease that a test lets expire */
	DAY_S = 86400,
	AWAY = 2 /* the member that falls behind */
};

static thread_local uint64_t work; /* the thread pool has counters of its own */
static uint64_t most_work; /* in one turn of the loop */
static uint32_t pending;
static uint64_t alarm_ms;

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker chooses these names. */
struct tree_node *__real_tree_next(const struct tree_node *node);
void __real_timer_heap_set(struct timer_heap *all, struct deadline *d, uint64_t at);

struct tree_node *__wrap_tree_next(const struct tree_node *node)
{
	work++;
	return __real_tree_next(node);
}

void __wrap_timer_heap_set(struct timer_heap *all, struct deadline *d, uint64_t at)
{
	work++;
	__real_timer_heap_set(all, d, at);
}
/* NOLINTEND(bugprone-reserved-identifier) */

static void start_counting(void)
{
	work = most_work = 0;
}

static void end_turn(void)
{
	most_work = work > most_work ? work : most_work;
	work = 0;
}

static bool is_level(struct replicas *c)
{
	end_turn();
	return replicas_leader(c) < c->count && replicas_are_level(c);
}

static bool has_alarm_rung(struct replicas *c)
{
	(void)c;
	end_turn();
	return clock_now_ms() >= alarm_ms;
}

static void run_for(struct replicas *c, uint64_t ms)
{
	alarm_ms = clock_now_ms() + ms;
	replicas_until(c, has_alarm_rung);
}

static void on_written(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	(void)arg;
	assert_int_equal(result, REPLICA_DONE);
	assert_int_equal(reply->error, KV_OK);
	pending--;
}

static bool is_written(struct replicas *c)
{
	(void)c;
	return pending == 0;
}

static void submit(struct replicas *c, enum kv_entry_type type, uint64_t lease, uint64_t ttl_s)
{
	pending++;
	replica_write(c->members[replicas_leader(c)].replica,
		      &(struct kv_entry){ .type = type, .lease = lease, .ttl_s = ttl_s },
		      REPLICAS_PATIENCE_MS, on_written, NULL);
}

static void grant_many(struct replicas *c, uint64_t ttl_s)
{
	for (uint64_t id = 1; id <= MANY; id++) {
		submit(c, KV_ENTRY_LEASE_GRANT, id, ttl_s);
		if (id % 1000 == 0)
			replicas_until(c, is_written);
	}
}

/* Write more entries than a member retains, so that only snapshots contain the earlier ones. */
static void outrun_the_log(struct replicas *c)
{
	for (int i = 0; i < 6000; i++) {
		submit(c, KV_ENTRY_NOOP, 0, 0);
		replicas_until(c, is_written);
	}
}

/* Check that a member that has just become the leader keeps a lease for its TTL, and no longer. */
static void expect_full_ttl(struct replicas *c, uint64_t lease, uint64_t ttl_s)
{
	const struct replica *leader = c->members[replicas_leader(c)].replica;

	assert_in_range(replica_lease_left_ms(leader, lease), ttl_s * 1000 - 300, ttl_s * 1000);
	run_for(c, ttl_s * 1000 - 500);
	assert_in_range(replica_lease_left_ms(leader, lease), 200, 500);
	run_for(c, 1000);
	assert_null(kv_lease_find(replica_kv(leader), lease));
}

static void test_replica_leases__an_election_restarts_the_timers_without_visiting_them(void **state)
{
	struct replicas c = { 0 };

	(void)state;
	replicas_make(&c, "raft", 3);
	replicas_until(&c, is_level);
	grant_many(&c, DAY_S);
	submit(&c, KV_ENTRY_LEASE_GRANT, SHORT, 4);
	run_for(&c, 2000);
	start_counting();
	replicas_stop(&c, replicas_leader(&c));
	work = 0; /* closing a member frees its store */
	replicas_until(&c, is_level);
	expect_full_ttl(&c, SHORT, 4);
	assert_in_range(most_work, 1, MANY / 10);
	replicas_end(&c);
}

/* The old deadline of a short lease may lie behind those of many leases that are also restarted. */
static void test_replica_leases__restarted_timers_that_fall_due_are_moved_in_steps(void **state)
{
	struct replicas c = { 0 };
	struct kv_status status;

	(void)state;
	replicas_make(&c, "raft", 3);
	replicas_until(&c, is_level);
	grant_many(&c, 6);
	run_for(&c, 4000);
	replicas_stop(&c, replicas_leader(&c));
	start_counting();
	replicas_until(&c, is_level);
	run_for(&c, 5000);
	kv_status(replica_kv(c.members[replicas_leader(&c)].replica), &status);
	assert_int_equal(status.lease_count, MANY);
	assert_in_range(most_work, 1, MANY / 10);
	replicas_end(&c);
}

static bool does_away_lead(struct replicas *c)
{
	return replicas_leader(c) == AWAY;
}

static void test_replica_leases__a_snapshot_is_installed_without_visiting_its_leases(void **state)
{
	struct replicas c = { .config.snapshot_log_bytes = 1 << 18 };

	(void)state;
	replicas_make(&c, "raft", 3);
	replicas_stop(&c, AWAY);
	replicas_until(&c, is_level);
	grant_many(&c, DAY_S);
	submit(&c, KV_ENTRY_LEASE_GRANT, SHORT, 30);
	outrun_the_log(&c);
	assert_int_equal(replicas_start(&c, AWAY, NULL), 0);
	start_counting();
	replicas_until(&c, is_level);
	assert_in_range(most_work, 1, MANY - 1);
	/* The lease came with the snapshot, and must still expire under this member. */
	assert_int_equal(replica_move_leader(c.members[replicas_leader(&c)].replica, AWAY + 1), 0);
	replicas_until(&c, does_away_lead);
	expect_full_ttl(&c, SHORT, 30);
	replicas_end(&c);
}

static void test_replica_leases__a_lease_in_the_own_snapshot_expires_after_a_restart(void **state)
{
	struct replicas c = { .config.snapshot_log_bytes = 1 << 10 };
	struct replica_status status;

	(void)state;
	replicas_make(&c, "raft", 1);
	replicas_until(&c, is_level);
	submit(&c, KV_ENTRY_LEASE_GRANT, SHORT, 3);
	for (int i = 0; i < 100; i++) {
		submit(&c, KV_ENTRY_NOOP, 0, 0);
		replicas_until(&c, is_written);
	}
	replica_status(c.members[0].replica, &status);
	assert_in_range(status.snapshot_index, 10, 110);
	run_for(&c, 1000);
	replicas_stop(&c, 0);
	assert_int_equal(replicas_start(&c, 0, NULL), 0);
	replicas_until(&c, is_level);
	expect_full_ttl(&c, SHORT, 3);
	replicas_end(&c);
}

/* --- The snapshots and backups of one store */

static void test_replica_leases__snapshots_and_exports_read_the_leases_in_pieces(void **state)
{
	struct buf piece = BUF_INIT(2 * KV_ETCD_EXPORT_ROOM_BYTES);
	struct kvs s = kvs_new();
	struct kv_snapshot *snapshot;
	struct kv_etcd_export *export;

	(void)state;
	for (uint64_t id = 1; id <= MANY; id++)
		assert_int_equal(kvs_lease(&s, KV_ENTRY_LEASE_GRANT, id, DAY_S), KV_OK);
	start_counting();
	snapshot = kv_snapshot_open(s.kv);
	for (; kv_snapshot_read(snapshot, &piece, 1 << 16); buf_reset(&piece))
		end_turn();
	kv_snapshot_close(snapshot);
	assert_in_range(most_work, 1, MANY / 10);
	export = kv_etcd_export_open(s.kv);
	for (; kv_etcd_export_read(export, &piece, 1 << 16); buf_reset(&piece))
		end_turn();
	kv_etcd_export_close(export);
	assert_in_range(most_work, 1, MANY / 10);
	buf_release(&piece);
	kvs_release(&s);
}
