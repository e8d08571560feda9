/*
 * Tests for the quota: compaction under load, and the no-space alarm.
 */
#include "replica/replica.h"
#include "replica/node.h"

#include "unit/unit.h"

#include "unit/fake_clock.h"
#include "unit/replicas.h"

enum {
	VALUE_BYTES = 10000,
	QUOTA_BYTES = 100 * VALUE_BYTES,
	WRITERS = 10,
	REWRITTEN_KEYS = 60
};

struct load {
	struct replicas cluster;
	uint32_t member; /* the index of the member that receives the requests */
	uint32_t asked, done, refused, wanted;
	uint64_t peak_bytes, until_ms;
};

static struct replica *replica_of(struct load *l)
{
	return l->cluster.members[l->member].replica;
}

static void count(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct load *l = arg;
	struct kv_status status;

	(void)reply;
	l->done++;
	l->refused += result != REPLICA_DONE;
	kv_status(replica_kv(replica_of(l)), &status);
	if (status.bytes > l->peak_bytes)
		l->peak_bytes = status.bytes;
}

static void submit(struct load *l, struct kv_entry entry)
{
	l->asked++;
	replica_write(replica_of(l), &entry, REPLICAS_PATIENCE_MS, count, l);
}

static void submit_op(struct load *l, struct kv_op op)
{
	submit(l, (struct kv_entry){ .type = KV_ENTRY_WRITE,
				     .program = { .ops = &op, .op_count = 1 } });
}

static void put(struct load *l, uint32_t number, size_t size)
{
	char key[16], value[VALUE_BYTES + 1];

	(void)snprintf(key, sizeof(key), "%03u", number);
	memset(value, 'x', size);
	value[size] = '\0';
	submit_op(l, kvs_put_op(key, value));
}

static bool has_alarm(struct load *l)
{
	struct replica_status status;

	replica_status(replica_of(l), &status);
	return status.no_space[0] != 0;
}

static bool has_settled(struct replicas *c)
{
	const struct load *l = c->user;

	return l->done == l->asked && clock_now_ms() >= l->until_ms;
}

/* Wait for all responses, and long enough for an election and the leader's periodic work. */
static void settle(struct load *l)
{
	l->until_ms = clock_now_ms() + 3000;
	replicas_until(&l->cluster, has_settled);
}

/* Start three members, and direct the requests to a follower. */
static void start(struct load *l)
{
	*l = (struct load){ .cluster.config.quota_bytes = QUOTA_BYTES };
	replicas_make(&l->cluster, "raft", 3);
	l->cluster.user = l;
	settle(l);
	l->member = (replicas_leader(&l->cluster) + 1) % 3;
}

static void fill(struct load *l)
{
	for (uint32_t i = 0; i < QUOTA_BYTES / VALUE_BYTES; i++)
		put(l, i, VALUE_BYTES);
	settle(l);
	assert_true(has_alarm(l));
}

static void delete_below(struct load *l, const char *end)
{
	submit_op(l, kvs_delete_op("000", end));
	settle(l);
}

static void set_alarm(struct load *l, enum replica_alarm alarm, bool is_on)
{
	l->asked++;
	replica_set_alarm(replica_of(l), alarm, replicas_leader(&l->cluster) + 1, is_on,
			  REPLICAS_PATIENCE_MS, count, l);
	settle(l);
}

/* Keep WRITERS puts pending until the wanted number has been submitted. */
static bool has_rewritten(struct replicas *c)
{
	struct load *l = c->user;

	assert_false(has_alarm(l));
	while (l->asked < l->wanted && l->asked - l->done < WRITERS)
		put(l, l->asked % REWRITTEN_KEYS, VALUE_BYTES);
	return l->asked == l->wanted;
}

static void test_replica_quota__rewrites_stay_near_the_quota_across_an_election(void **state)
{
	struct load l;

	(void)state;
	start(&l);
	l.wanted = 600;
	replicas_until(&l.cluster, has_rewritten);
	replicas_stop(&l.cluster, replicas_leader(&l.cluster));
	l.wanted = 1200;
	replicas_until(&l.cluster, has_rewritten);
	settle(&l);
	assert_int_equal(l.refused, 0);
	assert_in_range(l.peak_bytes, QUOTA_BYTES, QUOTA_BYTES + 3 * WRITERS * VALUE_BYTES);
	replicas_end(&l.cluster);
}

static void test_replica_quota__a_later_leader_clears_the_alarm_below_90_percent(void **state)
{
	struct load l;

	(void)state;
	start(&l);
	fill(&l);
	replicas_stop(&l.cluster, replicas_leader(&l.cluster));
	delete_below(&l, "008");
	assert_true(has_alarm(&l));
	delete_below(&l, "013");
	assert_false(has_alarm(&l));
	replicas_end(&l.cluster);
}

static void test_replica_quota__a_client_can_disarm_the_leaders_alarm(void **state)
{
	struct load l;

	(void)state;
	start(&l);
	fill(&l);
	delete_below(&l, "008");
	set_alarm(&l, REPLICA_ALARM_NO_SPACE, false);
	assert_false(has_alarm(&l));
	replicas_end(&l.cluster);
}

static void test_replica_quota__the_alarms_of_clients_stay(void **state)
{
	struct replica_status status;
	struct load l;

	(void)state;
	start(&l);
	fill(&l);
	set_alarm(&l, REPLICA_ALARM_NO_SPACE, true);
	set_alarm(&l, REPLICA_ALARM_CORRUPT, true);
	replica_status(replica_of(&l), &status);
	assert_int_equal(status.no_space[1], 0); /* the member is listed once */
	delete_below(&l, "999");
	replica_status(replica_of(&l), &status);
	assert_int_not_equal(status.no_space[0], 0);
	assert_int_not_equal(status.corrupt[0], 0);
	replicas_end(&l.cluster);
}

static void test_replica_quota__waiting_puts_leave_room_for_other_writes(void **state)
{
	struct load l;

	(void)state;
	start(&l);
	while (l.refused == 0) {
		assert_true(l.asked <= 2 * REPLICA_WAITING_MAX);
		put(&l, 0, 1);
		if (l.asked % 1000 == 0)
			replica_turn(replica_of(&l));
	}
	submit(&l, (struct kv_entry){ .type = KV_ENTRY_LEASE_RENEW, .lease = 1 });
	submit(&l, (struct kv_entry){ .type = KV_ENTRY_COMPACT, .revision = 1 });
	delete_below(&l, "999");
	assert_int_equal(l.refused, 1);
	replicas_end(&l.cluster);
}
