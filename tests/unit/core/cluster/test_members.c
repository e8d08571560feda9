/*
 * Tests for cluster member lists and membership changes.
 */
#include "core/cluster/members.h"

#include <errno.h>

#include "codec/wire_buf.h"
#include "unit/unit.h"

static struct cluster_member member(uint64_t id, const char *url)
{
	struct cluster_member m = { .id = id, .role = CORE_VOTER };

	(void)snprintf(m.name, sizeof(m.name), "m%d", (int)id);
	(void)snprintf(m.peer_urls, sizeof(m.peer_urls), "%s", url);
	return m;
}

static struct cluster_members three(void)
{
	return (struct cluster_members){ .count = 3,
					 .all = { member(2, "http://b:1"), member(4, "http://d:1"),
						  member(6, "http://f:1,http://f:2") } };
}

/* Apply a change and return the refusal. The members must reflect the change only on CLUSTER_OK. */
static enum cluster_refusal change(struct cluster_members *members, struct cluster_change what)
{
	enum cluster_refusal refusal = cluster_members_change(members, &what);

	assert_int_equal(cluster_members_have(members, &what), refusal == CLUSTER_OK);
	return refusal;
}

static void test_members__a_new_member_is_a_learner_before_it_votes(void **state)
{
	struct cluster_members m = three();
	struct cluster_change add = { CLUSTER_ADD, member(5, "http://e:1") };

	(void)state;
	assert_int_equal(change(&m, add), CLUSTER_OK);
	assert_int_equal(m.all[2].id, 5);
	assert_int_equal(m.all[2].role, CORE_LEARNER);
	add = (struct cluster_change){ CLUSTER_ADD, member(7, "http://g:1") };
	assert_int_equal(change(&m, add), CLUSTER_NO_ROOM);
	assert_int_equal(change(&m, (struct cluster_change){ CLUSTER_INTRODUCE, member(5, "") }),
			 CLUSTER_OK);
	assert_int_equal(m.all[2].role, CORE_VOTER);
	assert_string_equal(m.all[2].peer_urls, "http://e:1");
	assert_int_equal(change(&m, add), CLUSTER_OK);
}

/* Regression test: restore once wrote data directories with addresses that no member could bind. */
static void test_members__every_address_must_be_a_host_and_port(void **state)
{
	static const char *const good[] = { "a=10.0.0.1:2380", "a=[::1]:2380,b=db:1/db:2" };
	static const char *const bad[] = { "a=10.0.0.1", "a=http://10.0.0.1:2380",
					   "a=[::1]",    "a=db:1/db",
					   "a=:2380",    "a=db:" };
	struct cluster_members members;

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(good); i++)
		assert_int_equal(cluster_members_parse(&members, span_str(good[i]), NULL), 0);
	for (size_t i = 0; i < ARRAY_COUNT(bad); i++)
		assert_int_equal(cluster_members_parse(&members, span_str(bad[i]), NULL), -EINVAL);
}

static void test_members__two_members_cannot_share_a_url(void **state)
{
	struct cluster_members m = three();

	(void)state;
	assert_int_equal(
		change(&m, (struct cluster_change){ CLUSTER_ADD, member(5, "http://f:2") }),
		CLUSTER_URL_TAKEN);
	assert_int_equal(
		change(&m, (struct cluster_change){ CLUSTER_MOVE, member(2, "http://d:1") }),
		CLUSTER_URL_TAKEN);
	assert_int_equal(
		change(&m, (struct cluster_change){ CLUSTER_MOVE, member(2, "http://b:1") }),
		CLUSTER_OK);
	assert_int_equal(
		change(&m, (struct cluster_change){ CLUSTER_MOVE, member(3, "http://c:1") }),
		CLUSTER_NOT_FOUND);
}

static void test_members__the_last_voter_cannot_be_removed(void **state)
{
	struct cluster_members m = three();

	(void)state;
	assert_int_equal(change(&m, (struct cluster_change){ CLUSTER_REMOVE, { .id = 2 } }),
			 CLUSTER_OK);
	assert_int_equal(
		cluster_members_change(&m, &(struct cluster_change){ CLUSTER_REMOVE, { .id = 2 } }),
		CLUSTER_NOT_FOUND);
	assert_int_equal(change(&m, (struct cluster_change){ CLUSTER_REMOVE, { .id = 6 } }),
			 CLUSTER_OK);
	assert_int_equal(change(&m, (struct cluster_change){ CLUSTER_REMOVE, { .id = 4 } }),
			 CLUSTER_TOO_FEW);
}

static void test_members__encoding_round_trips(void **state)
{
	struct cluster_members m = three(), back;
	struct buf b = BUF_INIT(8192);
	struct wire_writer w = wire_buf(&b);

	(void)state;
	cluster_members_encode(&m, &w);
	assert_int_equal(wire_end(&w), 0);
	assert_int_equal(cluster_members_decode(&back, buf_span(&b)), 0);
	assert_int_equal(back.count, 3);
	assert_string_equal(back.all[2].peer_urls, m.all[2].peer_urls);
	assert_true(cluster_members_decode(&back, span_of(b.data, b.size - 1)) < 0);
	buf_release(&b);
}
