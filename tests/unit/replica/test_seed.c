/*
 * Tests for starting a cluster from an existing store, under every protocol.
 */
#include "replica/seed.h"

#include <errno.h>

#include "unit/unit.h"

#include "core/kv/lease.h"
#include "storage/data_directory.h"

#include "unit/replicas.h"

static void on_written(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	uint64_t *revision = arg;

	assert_int_equal(result, REPLICA_DONE);
	*revision = reply->revision;
}

static bool is_written(struct replicas *c)
{
	return *(uint64_t *)c->user != 0;
}

/* Replace each member's data directory with one seeded from kv. */
static void seed_all(struct replicas *c, struct kv *kv)
{
	struct seed seed = { .cluster = 77,
			     .protocol = c->protocol,
			     .members = &c->config.members,
			     .has_addresses = true,
			     .kv = kv };

	for (uint32_t i = 0; i < c->count; i++) {
		struct replicas_member *m = &c->members[i];
		struct data_directory dir;

		replicas_stop(c, i);
		replicas_wipe(&m->dir);
		assert_int_equal(seed_write(&seed, i + 1, m->dir.path, NULL), 0);
		assert_int_equal(seed_write(&seed, i + 1, m->dir.path, NULL), -EEXIST);
		assert_int_equal(data_directory_inspect(&dir, m->dir.path, NULL), 0);
		m->secret = dir.secret;
		data_directory_release(&dir);
	}
}

static void run(const char *protocol, uint32_t count)
{
	struct kv_op op = kvs_put_op("new", "2");
	struct kv_entry entry = { .type = KV_ENTRY_WRITE,
				  .program = { .ops = &op, .op_count = 1 } };
	struct replicas c = { 0 };
	struct kvs s = kvs_new();
	uint64_t revision = 0;

	for (int i = 0; i < 10; i++)
		(void)kvs_put(&s, "old", "1");
	replicas_make(&c, protocol, count);
	c.user = &revision;
	seed_all(&c, s.kv);
	/* On the second boot, the members also have their own log after the seed. */
	for (uint64_t boot = 1; boot <= 2; boot++) {
		for (uint32_t i = 0; i < count; i++)
			assert_int_equal(replicas_start(&c, i, NULL), 0);
		revision = 0;
		replica_write(c.members[count - 1].replica, &entry, REPLICAS_PATIENCE_MS,
			      on_written, &revision);
		replicas_until(&c, is_written);
		assert_int_equal(revision, kvs_revision(&s) + boot);
		replicas_until(&c, replicas_are_level);
		for (uint32_t i = 0; i < count && boot == 1; i++)
			replicas_stop(&c, i);
	}
	replicas_end(&c);
	kvs_release(&s);
}

static void test_seed__members_agree_on_the_seed_and_accept_writes(void **state)
{
	(void)state;
	for (size_t i = 0; core_protocols[i] != NULL; i++) {
		run(core_protocols[i]->name, 1);
		run(core_protocols[i]->name, 3);
	}
}

/*
 * A restored lease starts anew, because its holder could not renew it while the cluster was gone.
 */
static void test_seed__the_ticks_of_a_backup_do_not_age_its_leases(void **state)
{
	struct replicas c = { 0 };
	struct kvs s = kvs_new();

	(void)state;
	assert_int_equal(kvs_lease(&s, KV_ENTRY_LEASE_GRANT, 7, 3 * KV_TICK_S), KV_OK);
	for (uint64_t seen = 0; seen < 3; seen++)
		assert_int_equal(
			kvs_apply(&s, (struct kv_entry){ .type = KV_ENTRY_TICK, .ticks = seen }),
			KV_OK);
	assert_int_equal(kv_lease_min_age_s(s.kv, kv_lease_find(s.kv, 7)), 2 * KV_TICK_S);
	replicas_make(&c, core_protocols[0]->name, 3);
	seed_all(&c, s.kv);
	for (uint32_t i = 0; i < c.count; i++)
		assert_int_equal(replicas_start(&c, i, NULL), 0);
	replicas_until(&c, replicas_are_level);
	for (uint32_t i = 0; i < c.count; i++) {
		const struct kv *kv = replica_kv(c.members[i].replica);

		assert_int_equal(kv_lease_min_age_s(kv, kv_lease_find(kv, 7)), 0);
	}
	replicas_end(&c);
	kvs_release(&s);
}
