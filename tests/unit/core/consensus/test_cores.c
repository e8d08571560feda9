/*
 * Tests for the contract between a consensus core and its host, run for every protocol.
 */
#include "core/consensus/core.h"

#include <stdlib.h>
#include <string.h>

#include "unit/unit.h"

enum {
	WINDOW = 256,
	BATCH_BYTES = 4096
};

static const struct core_blob body = { .data = (const uint8_t *)"x", .size = 1 };

/* A message in transit to another member. */
struct message {
	struct message *next;
	uint64_t from, to;
	uint8_t head[CORE_HEAD_BYTES_MAX];
	uint32_t head_size, count, bytes;
	const struct core_blob *blobs[CORE_BATCH_ENTRIES_MAX];
};

struct host {
	const struct core_ops *ops;
	void *core;
	struct core_out out;
	uint64_t now_ms, seq, commit, trim;
	bool is_leader;
	uint64_t id;
	struct message **sent; /* queue for outgoing messages; NULL discards them */
};

static void post(struct host *h, const struct core_effect *e)
{
	struct message *m = calloc(1, sizeof(*m)), **end = h->sent;

	assert_non_null(m);
	m->from = h->id;
	m->to = e->peer;
	m->head_size = e->head_size;
	memcpy(m->head, e->head, e->head_size);
	for (; m->count < e->entry_count; m->count++) {
		m->blobs[m->count] = e->entries[m->count].blob;
		m->bytes += m->blobs[m->count]->size;
	}
	while (*end != NULL)
		end = &(*end)->next;
	*end = m;
}

/* Process one event. Writes become durable and committed entries are applied immediately. */
static void step(struct host *h, struct core_event event)
{
	uint64_t seq = h->seq, commit = h->commit;

	do {
		event.now_ms = h->now_ms;
		h->ops->step(h->core, &event, &h->out);
		assert_null(h->ops->check_invariants(h->core));
		for (uint32_t i = 0; i < h->out.count; i++) {
			const struct core_effect *e = &h->out.effects[i];

			if (e->type == CORE_PERSIST)
				h->seq = e->seq;
			if (e->type == CORE_COMMIT)
				h->commit = e->index;
			if (e->type == CORE_TRIM)
				h->trim = e->index;
			if (e->type == CORE_ROLE)
				h->is_leader = e->is_leader;
			if (e->type == CORE_SEND && h->sent != NULL)
				post(h, e);
		}
		event = (struct core_event){ .type = CORE_TIMEOUT };
	} while (h->out.more);
	if (h->commit > commit)
		step(h, (struct core_event){ .type = CORE_APPLIED, .index = h->commit });
	if (h->seq > seq)
		step(h, (struct core_event){ .type = CORE_PERSISTED, .seq = h->seq });
}

static struct host boot(const struct core_ops *ops, const struct core_config *config)
{
	struct host h = { .ops = ops, .now_ms = 1, .core = calloc(1, ops->size(config)) };

	assert_non_null(h.core);
	ops->init(h.core, config);
	step(&h, (struct core_event){ .type = CORE_START });
	while (h.commit == 0) {
		h.now_ms = ops->deadline(h.core);
		step(&h, (struct core_event){ .type = CORE_TIMEOUT });
	}
	return h;
}

/* The log's ring buffer can wrap around while a large store is taking a snapshot. */
static void test_cores__a_slow_snapshot_still_trims_the_log(void **state)
{
	struct core_config config = { .cluster = 7,
				      .self = 1,
				      .members = { .count = 1, .all = { { 1, CORE_VOTER } } },
				      .election_ms = 100,
				      .heartbeat_ms = 20,
				      .window = WINDOW,
				      .pending_max = 64,
				      .inflight_max = 8,
				      .batch_bytes = BATCH_BYTES };
	struct core_membership membership = core_membership_of(&config.members);

	(void)state;
	for (size_t i = 0; core_protocols[i] != NULL; i++) {
		struct host h = boot(core_protocols[i], &config);
		uint64_t index = h.commit + WINDOW / 2;

		for (unsigned n = 0; n < 2 * WINDOW; n++)
			step(&h, (struct core_event){
					 .type = CORE_PROPOSE, .kind = CORE_DATA, .blob = &body });
		assert_true(h.commit >= 2 * WINDOW);
		step(&h, (struct core_event){ .type = CORE_SNAPSHOT,
					      .snapshot = CORE_SNAPSHOT_TAKEN,
					      .index = index,
					      .epoch = 1,
					      .membership = &membership });
		print_message("# %s: %llu of %llu may go\n", h.ops->name,
			      (unsigned long long)h.trim, (unsigned long long)index);
		assert_true(h.trim > 0);
		assert_true(h.trim <= index);
		free(h.core);
	}
}

/*
 * The disk lost a promise but kept an entry that was accepted under it. A core must either report
 * that or be able to start safely.
 */
static void test_cores__a_lost_promise_is_detected_before_startup(void **state)
{
	struct core_config config = { .cluster = 7,
				      .self = 1,
				      .members = { .count = 1, .all = { { 1, CORE_VOTER } } },
				      .election_ms = 100,
				      .heartbeat_ms = 20,
				      .window = WINDOW,
				      .pending_max = 64,
				      .inflight_max = 8,
				      .batch_bytes = BATCH_BYTES };
	struct core_record record = {
		.type = CORE_RECORD_ENTRY,
		.entry = { .index = 1, .epoch = 5, .kind = CORE_DATA, .blob = &body }
	};
	unsigned told = 0;

	(void)state;
	for (size_t i = 0; core_protocols[i] != NULL; i++) {
		struct host h = { .ops = core_protocols[i], .now_ms = 1 };
		const char *why;

		h.core = calloc(1, h.ops->size(&config));
		assert_non_null(h.core);
		h.ops->init(h.core, &config);
		assert_null(h.ops->check_invariants(h.core));
		h.ops->step(h.core, &(struct core_event){ .type = CORE_REPLAY, .record = &record },
			    &h.out);
		why = h.ops->check_invariants(h.core);
		print_message("# %s: %s\n", h.ops->name, why == NULL ? "goes on" : why);
		if (why == NULL)
			step(&h, (struct core_event){ .type = CORE_START });
		else
			told++;
		free(h.core);
	}
	assert_true(told > 0);
}

/* --- Clusters */

enum {
	MEMBERS = 3,
	BODIES = 40
};

struct cluster {
	struct host hosts[MEMBERS];
	struct message *sent;
	uint64_t slow; /* ID of a member that receives one message per ms; 0: none */
	uint32_t queued_max; /* peak payload bytes queued for the slow member */
};

static void link_members(struct cluster *c, uint64_t a, uint64_t b)
{
	step(&c->hosts[a - 1],
	     (struct core_event){ .type = CORE_LINK, .peer = b, .session = 1, .is_up = true });
	step(&c->hosts[b - 1],
	     (struct core_event){ .type = CORE_LINK, .peer = a, .session = 1, .is_up = true });
}

/* Dequeue the first message for the slow member, or for any other if is_for_slow is false. */
static struct message *take(struct cluster *c, bool is_for_slow)
{
	struct message **at = &c->sent, *m;

	while (*at != NULL && ((*at)->to == c->slow) != is_for_slow)
		at = &(*at)->next;
	m = *at;
	if (m != NULL)
		*at = m->next;
	return m;
}

static void hear(struct cluster *c, struct message *m)
{
	if (m == NULL)
		return;
	step(&c->hosts[m->to - 1], (struct core_event){ .type = CORE_RECV,
							.peer = m->from,
							.session = 1,
							.head = m->head,
							.head_size = m->head_size,
							.blobs = m->blobs,
							.blob_count = m->count });
	free(m);
}

/* Advance time by 1 ms. The slow member receives one message; the others receive all of theirs. */
static void pass(struct cluster *c)
{
	struct message *m;
	uint32_t queued = 0;

	for (struct host *h = c->hosts; h < c->hosts + MEMBERS; h++) {
		h->now_ms++;
		if (h->now_ms >= h->ops->deadline(h->core))
			step(h, (struct core_event){ .type = CORE_TIMEOUT });
	}
	while ((m = take(c, false)) != NULL)
		hear(c, m);
	for (m = c->sent; m != NULL; m = m->next)
		queued += m->bytes;
	if (queued > c->queued_max)
		c->queued_max = queued;
	hear(c, take(c, true));
}

static struct host *leader_of(struct cluster *c)
{
	for (;;) {
		for (struct host *h = c->hosts; h < c->hosts + MEMBERS; h++)
			if (h->is_leader)
				return h;
		pass(c);
	}
}

static void open_cluster(struct cluster *c, const struct core_ops *ops)
{
	struct core_config config = {
		.cluster = 7,
		.members = { .count = MEMBERS,
			     .all = { { 1, CORE_VOTER }, { 2, CORE_VOTER }, { 3, CORE_VOTER } } },
		.election_ms = 100,
		.heartbeat_ms = 20,
		.window = WINDOW,
		.pending_max = 64,
		.inflight_max = 24,
		.batch_bytes = BATCH_BYTES
	};

	*c = (struct cluster){ 0 };
	for (uint64_t id = 1; id <= MEMBERS; id++) {
		config.self = config.seed = id;
		c->hosts[id - 1] = (struct host){ .ops = ops,
						  .id = id,
						  .now_ms = 1,
						  .sent = &c->sent,
						  .core = calloc(1, ops->size(&config)) };
		assert_non_null(c->hosts[id - 1].core);
		ops->init(c->hosts[id - 1].core, &config);
		step(&c->hosts[id - 1], (struct core_event){ .type = CORE_START });
	}
}

static void close_cluster(struct cluster *c)
{
	struct message *m;

	while ((m = c->sent) != NULL) {
		c->sent = m->next;
		free(m);
	}
	for (size_t i = 0; i < MEMBERS; i++)
		free(c->hosts[i].core);
}

/* The leader's next message never queues behind more than four full messages. */
static void test_cores__a_lagging_follower_is_not_flooded(void **state)
{
	static const uint8_t bytes[BATCH_BYTES];
	const struct core_blob large = { .data = bytes, .size = sizeof(bytes) };
	struct cluster c;

	(void)state;
	for (size_t i = 0; core_protocols[i] != NULL; i++) {
		struct host *leader;

		open_cluster(&c, core_protocols[i]);
		link_members(&c, 1, 2);
		leader = leader_of(&c);
		for (unsigned n = 0; n < BODIES; n++)
			step(leader, (struct core_event){ .type = CORE_PROPOSE,
							  .kind = CORE_DATA,
							  .blob = &large });
		while (leader->commit < BODIES)
			pass(&c);
		c.slow = 3;
		link_members(&c, 3, 1);
		link_members(&c, 3, 2);
		while (c.hosts[2].commit < leader->commit)
			pass(&c);
		print_message("# %s: %u bytes waited\n", leader->ops->name, c.queued_max);
		assert_true(c.queued_max > 0);
		assert_true(c.queued_max <= 4 * BATCH_BYTES);
		assert_true(leader->is_leader);
		close_cluster(&c);
	}
}

/* --- Slow links */

/*
 * Advance time by ms without delivering a complete message. If is_moving is set, report partial
 * data from every peer every 20 ms.
 */
static void wait_for_messages(struct cluster *c, uint64_t ms, bool is_moving)
{
	for (uint64_t passed_ms = 0; passed_ms < ms; passed_ms++)
		for (struct host *h = c->hosts; h < c->hosts + MEMBERS; h++) {
			h->now_ms++;
			for (uint64_t peer = 1; is_moving && peer <= MEMBERS; peer++)
				if (peer != h->id && passed_ms % 20 == 0)
					step(h, (struct core_event){ .type = CORE_HEARD,
								     .peer = peer,
								     .session = 1 });
			if (h->now_ms >= h->ops->deadline(h->core))
				step(h, (struct core_event){ .type = CORE_TIMEOUT });
		}
}

static struct host *open_led_cluster(struct cluster *c, const struct core_ops *ops)
{
	struct host *leader;

	open_cluster(c, ops);
	link_members(c, 1, 2);
	link_members(c, 1, 3);
	link_members(c, 2, 3);
	leader = leader_of(c);
	for (unsigned i = 0; i < 50; i++) /* until all members know the leader */
		pass(c);
	assert_true(leader->is_leader);
	return leader;
}

static uint64_t messages(const struct cluster *c)
{
	uint64_t count = 0;

	for (const struct message *m = c->sent; m != NULL; m = m->next)
		count++;
	return count;
}

static void test_cores__a_slow_large_message_does_not_depose_the_leader(void **state)
{
	struct cluster c;

	(void)state;
	for (size_t i = 0; core_protocols[i] != NULL; i++) {
		struct host *leader = open_led_cluster(&c, core_protocols[i]);

		wait_for_messages(&c, 5000, true);
		assert_true(leader->is_leader);
		print_message("# %s: %llu messages wait\n", leader->ops->name,
			      (unsigned long long)messages(&c));
		while (c.sent != NULL)
			pass(&c);
		assert_true(leader->is_leader);
		wait_for_messages(&c, 5000, false); /* without any data, the leader steps down */
		assert_false(leader->is_leader);
		close_cluster(&c);
	}
}

static void test_cores__the_election_timeout_can_be_raised_for_slow_links(void **state)
{
	struct cluster c;

	(void)state;
	for (size_t i = 0; core_protocols[i] != NULL; i++) {
		struct host *leader = open_led_cluster(&c, core_protocols[i]);

		for (struct host *h = c.hosts; h < c.hosts + MEMBERS; h++)
			step(h, (struct core_event){ .type = CORE_SET_ELECTION_TIMEOUT,
						     .election_ms = 2000 });
		wait_for_messages(&c, 1500, false);
		assert_true(leader->is_leader);
		while (c.sent != NULL)
			pass(&c);
		assert_true(leader->is_leader);
		for (struct host *h = c.hosts; h < c.hosts + MEMBERS; h++)
			step(h, (struct core_event){ .type = CORE_SET_ELECTION_TIMEOUT,
						     .election_ms = 100 });
		for (unsigned n = 0; n < 300; n++)
			pass(&c);
		assert_true(leader->is_leader);
		wait_for_messages(&c, 300, false);
		assert_false(leader->is_leader);
		close_cluster(&c);
	}
}
