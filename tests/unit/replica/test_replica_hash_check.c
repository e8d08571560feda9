/*
 * Tests for detecting divergent stores. The divergent member stops, and the others report it.
 */
#include "replica/replica.h"

#include "unit/unit.h"

#include "replica/seed.h"
#include "replica/node.h"
#include "storage/data_directory.h"

#include "unit/replicas.h"

static void seed(struct replicas *c, uint32_t at, const char *value)
{
	struct replicas_member *m = &c->members[at];
	struct kvs s = kvs_new();
	struct seed seed = { .cluster = 77,
			     .protocol = c->protocol,
			     .members = &c->config.members,
			     .has_addresses = true,
			     .kv = s.kv };
	struct data_directory dir;

	(void)kvs_put(&s, "key", value);
	replicas_stop(c, at);
	replicas_wipe(&m->dir);
	assert_int_equal(seed_write(&seed, at + 1, m->dir.path, NULL), 0);
	assert_int_equal(data_directory_inspect(&dir, m->dir.path, NULL), 0);
	m->secret = dir.secret;
	data_directory_release(&dir);
	kvs_release(&s);
}

/* Create a cluster in which only the first member's value differs, and start `started` members. */
static void make(struct replicas *c, uint32_t count, uint32_t started)
{
	replicas_make(c, "raft", count);
	for (uint32_t i = 0; i < count; i++)
		seed(c, i, i == 0 ? "wrong" : "right");
	for (uint32_t i = 0; i < started; i++)
		assert_int_equal(replicas_start(c, i, NULL), 0);
}

static bool is_accused(struct replicas *c, uint32_t by, uint64_t id)
{
	struct replica_status status;

	replica_status(c->members[by].replica, &status);
	return status.corrupt[0] == id || status.corrupt[1] == id;
}

static bool first_has_ended(struct replicas *c)
{
	return c->members[0].failure[0] != '\0';
}

static bool first_is_named(struct replicas *c)
{
	return is_accused(c, 1, 1) && is_accused(c, 2, 1);
}

static bool both_are_named(struct replicas *c)
{
	return is_accused(c, 0, 1) && is_accused(c, 0, 2) && is_accused(c, 1, 1) &&
	       is_accused(c, 1, 2);
}

static void test_replica_hash_check__a_divergent_member_stops_and_is_reported(void **state)
{
	struct replicas c = { 0 };

	(void)state;
	make(&c, 3, 3);
	replicas_until(&c, first_has_ended);
	assert_string_equal(c.members[0].failure, "differs");
	replicas_stop(&c, 0);
	replicas_until(&c, first_is_named);
	assert_false(is_accused(&c, 1, 2) || is_accused(&c, 1, 3));
	assert_string_equal(c.members[1].failure, "");
	assert_string_equal(c.members[2].failure, "");
	replicas_end(&c);
}

static void test_replica_hash_check__no_member_stops_without_a_matching_majority(void **state)
{
	struct replicas c = { 0 };

	(void)state;
	make(&c, 2, 2);
	replicas_until(&c, both_are_named);
	assert_string_equal(c.members[0].failure, "");
	assert_string_equal(c.members[1].failure, "");
	replicas_end(&c);
}

static bool only_first_is_named(struct replicas *c)
{
	return first_is_named(c) && !is_accused(c, 1, 2) && !is_accused(c, 2, 2);
}

static void test_replica_hash_check__a_later_majority_clears_a_false_alarm(void **state)
{
	struct replicas c = { 0 };

	(void)state;
	make(&c, 3, 2);
	replicas_until(&c, both_are_named);
	assert_int_equal(replicas_start(&c, 2, NULL), 0);
	replicas_until(&c, first_has_ended);
	replicas_stop(&c, 0);
	replicas_until(&c, only_first_is_named);
	replicas_end(&c);
}

/* The number of dropped hash queries from the second member to the third. */
static unsigned lost;

static bool loses_answers(struct replicas *c, const struct replicas_frame *f)
{
	(void)c;
	if (f->type != REPLICA_FRAME_HASH || (f->from != 2 && f->to != 2))
		return false;
	lost += f->from == 1;
	return true;
}

static void written(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	bool *is_writing = arg;

	(void)result;
	(void)reply;
	*is_writing = false;
}

/*
 * Keep writing through the second member, whose writes carry its store's hash, until three queries
 * have been dropped. Two rounds of the check have finished by then.
 */
static bool three_are_lost(struct replicas *c)
{
	bool *is_writing = c->user;
	struct kv_op op = kvs_put_op("other", "value");
	struct kv_entry entry = { .type = KV_ENTRY_WRITE,
				  .program = { .ops = &op, .op_count = 1 } };

	if (!*is_writing) {
		*is_writing = true;
		replica_write(c->members[1].replica, &entry, 1000, written, is_writing);
	}
	return lost >= 3;
}

static void test_replica_hash_check__no_alarm_while_a_deciding_voter_is_silent(void **state)
{
	struct replicas c = { .loses = loses_answers };
	bool is_writing = false;

	(void)state;
	make(&c, 3, 3);
	c.user = &is_writing;
	replicas_until(&c, three_are_lost);
	for (uint64_t id = 1; id <= 3; id++)
		assert_false(is_accused(&c, 1, id));
	c.loses = NULL;
	replicas_until(&c, first_has_ended);
	replicas_end(&c);
}
