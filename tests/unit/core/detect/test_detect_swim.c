/*
 * Tests for SWIM groups on a simulated network with packet loss, delays, partitions and slow
 * members.
 */
#include "core/detect/swim.h"

#include "unit/unit.h"

enum {
	MS = 1000,
	SECOND = 1000 * MS,
	STEP = 10 * MS,
	MEMBERS_MAX = 64,
	PACKETS_MAX = 1 << 14,
	DELAY_MAX = 30 * MS
};

struct packet {
	uint64_t at_us;
	struct swim_sender from;
	size_t to, size;
	uint8_t bytes[GOSSIP_BYTES];
};

struct node {
	struct group *group;
	struct swim *swim; /* NULL after the member has failed */
	char name[24];
	uint64_t number;
	uint64_t sleeps_us; /* if nonzero, the member wakes only at this interval */
	unsigned downs; /* failures that this member has observed */
	unsigned half;
	bool is_deaf, is_excused; /* excused: its false positives, by or about it, are allowed */
};

struct group {
	struct node nodes[MEMBERS_MAX];
	size_t count;
	uint64_t now_us, random_state;
	size_t loss_percent;
	bool is_cut;
	bool is_link_cut; /* between members 1 and 2 */
	struct packet *packets;
	size_t packet_count;
	unsigned suspicions;
	unsigned wrong_downs; /* live members that were declared dead */
};

static struct gossip_address to_gossip_address(size_t index)
{
	return (struct gossip_address){ .size = 6, .bytes = { (uint8_t)index } };
}

static void send_packet(void *arg, const struct gossip_address *to, struct span message)
{
	struct node *n = arg;
	struct group *g = n->group;
	struct packet *p = &g->packets[g->packet_count];
	size_t index = to->bytes[0];

	assert_true(message.len <= GOSSIP_BYTES);
	n->number++;
	if (unit_below(&g->random_state, 100) < g->loss_percent ||
	    (g->is_cut && n->half != g->nodes[index].half) ||
	    (g->is_link_cut && (size_t)(n - g->nodes) + index == 3 && index != 0 && index != 3))
		return;
	assert_true(++g->packet_count < PACKETS_MAX);
	*p = (struct packet){ .at_us = g->now_us + unit_below(&g->random_state, DELAY_MAX),
			      .from = { .name = span_str(n->name),
					.incarnation = swim_members(n->swim)->all[0].incarnation,
					.number = n->number,
					.address = to_gossip_address((size_t)(n - g->nodes)) },
			      .to = index,
			      .size = message.len };
	memcpy(p->bytes, message.data, message.len);
}

static void see(void *arg, const struct membership_entry *e)
{
	struct node *n = arg;
	const struct node *other = &n->group->nodes[strtoul(e->name + 1, NULL, 10)];

	n->group->suspicions += e->state == GOSSIP_SUSPECT;
	if (e->state != GOSSIP_DEAD)
		return;
	n->downs++;
	if (other->swim != NULL && !n->is_excused && !other->is_excused)
		n->group->wrong_downs++;
}

static void start_node(struct group *g, size_t index)
{
	struct node *n = &g->nodes[index];
	struct gossip_address first = to_gossip_address(0);
	struct swim_config config = { .incarnation = 1000 + g->now_us,
				      .seed = unit_random(&g->random_state),
				      .interval_us = SECOND,
				      .send = send_packet,
				      .on_change = see,
				      .arg = n };

	*n = (struct node){ .group = g, .number = 1000 + g->now_us, .half = index % 2 };
	(void)snprintf(n->name, sizeof(n->name), "n%zu", index);
	config.name = span_str(n->name);
	n->swim = swim_new(&config);
	if (index > 0)
		swim_join(n->swim, &first);
}

static bool is_awake(const struct group *g, const struct node *n)
{
	return n->sleeps_us == 0 || g->now_us % n->sleeps_us < STEP;
}

static void deliver(struct group *g)
{
	for (size_t i = 0; i < g->packet_count;) {
		struct packet p = g->packets[i];
		struct node *to = &g->nodes[p.to];

		if (p.at_us > g->now_us || (to->swim != NULL && !is_awake(g, to))) {
			i++;
			continue;
		}
		g->packets[i] = g->packets[--g->packet_count];
		if (to->swim != NULL && !to->is_deaf)
			assert_true(swim_receive(to->swim, &p.from, span_of(p.bytes, p.size),
						 g->now_us));
	}
}

static void pass(struct group *g, uint64_t time_us)
{
	for (uint64_t end_us = g->now_us + time_us; g->now_us < end_us; g->now_us += STEP) {
		deliver(g);
		for (size_t i = 0; i < g->count; i++) {
			struct node *n = &g->nodes[i];

			if (n->swim != NULL && is_awake(g, n) && g->now_us >= swim_due_us(n->swim))
				swim_tick(n->swim, g->now_us);
		}
	}
}

static void start(struct group *g, size_t count, uint64_t seed)
{
	*g = (struct group){ .count = count, .now_us = SECOND, .random_state = unit_seed(seed) };
	g->packets = calloc(PACKETS_MAX, sizeof(g->packets[0]));
	for (size_t i = 0; i < count; i++)
		start_node(g, i);
}

static void stop(struct group *g)
{
	for (size_t i = 0; i < g->count; i++)
		swim_free(g->nodes[i].swim);
	free(g->packets);
}

/* Count the ordered pairs of members in which the first believes the second to be in `state`. */
static size_t count_beliefs(const struct group *g, enum gossip_state state)
{
	size_t count = 0;

	for (size_t i = 0; i < g->count; i++) {
		if (g->nodes[i].swim == NULL)
			continue;
		for (size_t j = 1; j < swim_members(g->nodes[i].swim)->count; j++)
			count += swim_members(g->nodes[i].swim)->all[j].state == state;
	}
	return count;
}

static void end_node(struct group *g, size_t index)
{
	swim_free(g->nodes[index].swim);
	g->nodes[index].swim = NULL;
}

/* Run until count_beliefs() returns count. Return the elapsed time in seconds. */
static unsigned wait_for(struct group *g, size_t count, enum gossip_state state)
{
	unsigned seconds = 0;

	while (count_beliefs(g, state) != count) {
		assert_true(++seconds < 60);
		pass(g, SECOND);
	}
	print_message("# %u s\n", seconds);
	return seconds;
}

static void test_detect_swim__joins_and_failures_reach_every_member(void **state)
{
	struct group g;

	(void)state;
	start(&g, 20, 21);
	(void)wait_for(&g, 20 * 19, GOSSIP_ALIVE);
	pass(&g, 60ULL * SECOND);
	assert_int_equal(g.suspicions, 0);
	end_node(&g, 7);
	assert_in_range(wait_for(&g, 19, GOSSIP_DEAD), 3, 20);
	start_node(&g, 7);
	(void)wait_for(&g, 20 * 19, GOSSIP_ALIVE);
	assert_int_equal(g.wrong_downs, 0);
	stop(&g);
}

static void test_detect_swim__a_member_that_leaves_is_not_declared_dead(void **state)
{
	struct group g;

	(void)state;
	start(&g, 10, 22);
	pass(&g, 5ULL * SECOND);
	swim_leave(g.nodes[3].swim);
	end_node(&g, 3);
	(void)wait_for(&g, 9, GOSSIP_LEFT);
	pass(&g, 20ULL * SECOND);
	assert_int_equal(count_beliefs(&g, GOSSIP_DEAD), 0);
	stop(&g);
}

static void test_detect_swim__packet_loss_is_not_a_failure(void **state)
{
	struct group g;

	(void)state;
	start(&g, 20, 23);
	pass(&g, 5ULL * SECOND);
	g.loss_percent = 20;
	pass(&g, 100ULL * SECOND);
	assert_int_equal(g.wrong_downs, 0);
	g.loss_percent = 0;
	(void)wait_for(&g, 20 * 19, GOSSIP_ALIVE);
	stop(&g);
}

/* The third member relays indirect probes between the other two. */
static void test_detect_swim__one_cut_link_causes_no_suspicion(void **state)
{
	struct group g;

	(void)state;
	start(&g, 3, 29);
	g.is_link_cut = true;
	pass(&g, 300ULL * SECOND);
	assert_int_equal(g.suspicions, 0);
	stop(&g);
}

static void test_detect_swim__a_partitioned_group_merges_again(void **state)
{
	struct group g;

	(void)state;
	start(&g, 10, 24);
	pass(&g, 5ULL * SECOND);
	g.is_cut = true;
	(void)wait_for(&g, 10 * 5, GOSSIP_DEAD);
	g.is_cut = false;
	g.wrong_downs = 0;
	(void)wait_for(&g, 10 * 9, GOSSIP_ALIVE);
	assert_int_equal(g.wrong_downs, 0);
	stop(&g);
}

/* The slow members respond only every few seconds, so their own probes time out too. */
static void test_detect_swim__slow_members_do_not_get_healthy_ones_declared_dead(void **state)
{
	struct group g;

	(void)state;
	start(&g, 20, 25);
	pass(&g, 5ULL * SECOND);
	for (size_t i = 1; i < 4; i++) {
		g.nodes[i].sleeps_us = (3 + i) * SECOND;
		g.nodes[i].is_excused = true;
	}
	pass(&g, 100ULL * SECOND);
	assert_int_equal(g.wrong_downs, 0);
	stop(&g);
}

/* A member that receives nothing for a while would otherwise suspect every other member in turn. */
static void test_detect_swim__a_member_that_receives_nothing_doubts_its_own_health(void **state)
{
	struct group g;

	(void)state;
	start(&g, 20, 28);
	pass(&g, 5ULL * SECOND);
	assert_in_range(swim_local_health(g.nodes[1].swim), 0, 1);
	g.nodes[1].is_deaf = g.nodes[1].is_excused = true;
	pass(&g, 10ULL * SECOND);
	assert_in_range(swim_local_health(g.nodes[1].swim), 6, 8);
	g.nodes[1].is_deaf = false;
	(void)wait_for(&g, 20 * 19, GOSSIP_ALIVE);
	assert_int_equal(g.wrong_downs, 0);
	pass(&g, 60ULL * SECOND);
	assert_in_range(swim_local_health(g.nodes[1].swim), 0, 1);
	stop(&g);
}

/* An attacker records a member's messages and replays them after the member has failed. */
static void test_detect_swim__replayed_messages_do_not_revive_a_member(void **state)
{
	static struct packet kept[100];
	size_t count = 0;
	struct group g;

	(void)state;
	start(&g, 5, 26);
	for (int i = 0; i < 3000 && count < 100; i++) {
		pass(&g, STEP);
		for (size_t j = 0; j < g.packet_count && count < 100; j++)
			if (span_equal(g.packets[j].from.name, SPAN_LITERAL("n2")))
				kept[count++] = g.packets[j];
	}
	assert_int_equal(count, 100);
	end_node(&g, 2);
	(void)wait_for(&g, 4, GOSSIP_DEAD);
	for (size_t i = 0; i < count; i++)
		if (g.nodes[kept[i].to].swim != NULL)
			(void)swim_receive(g.nodes[kept[i].to].swim, &kept[i].from,
					   span_of(kept[i].bytes, kept[i].size), g.now_us);
	assert_int_equal(count_beliefs(&g, GOSSIP_DEAD), 4);
	stop(&g);
}

static void test_detect_swim__a_duplicate_member_name_is_detected(void **state)
{
	struct group g;
	struct swim_sender from = { .name = SPAN_LITERAL("n0"), .address = to_gossip_address(1) };

	(void)state;
	start(&g, 1, 27);
	assert_false(swim_receive(g.nodes[0].swim, &from, SPAN_LITERAL(""), g.now_us));
	stop(&g);
}
