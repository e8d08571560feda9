/*
 * The SWIM protocol.
 *
 * A window of sequence numbers rejects replayed messages. A sender that has no window yet must
 * first answer a ping with an unpredictable number. Dead members are contacted occasionally, so
 * that a group merges again after a network partition.
 */
#include "core/detect/swim.h"

#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/splitmix.h"
#include "codec/hash/xxh.h"

#include "base/banned.h"

enum {
	HELPERS = 3, /* fanout of indirect probes and of gossip */
	HEALTH_MAX = 8,
	NEWS_PARTS = 5, /* gossip rounds per interval */
	SYNC_INTERVALS = 10, /* intervals between requests for the full member list */
	RELAYS_MAX = 64, /* maximum concurrent pings on behalf of other members */
	LEAVE_MESSAGES = 8 /* members that are notified of a departure */
};

/* A ping on behalf of another member. */
struct relay {
	uint64_t number, asked_number;
	struct gossip_address to; /* the requester */
	uint64_t end_us;
};

struct swim {
	struct swim_config config;
	struct membership members;
	uint64_t random_state, secret;
	struct swim_probe {
		bool is_open;
		size_t target; /* index in members.all */
		uint64_t number;
		uint64_t help_us; /* when to probe indirectly; UINT64_MAX once done */
		uint32_t missing; /* helpers that have not replied */
	} probe;
	size_t *order, order_count, order_next; /* the probe order, as indexes in members.all */
	uint64_t generation; /* value of members.generation for which the indexes are valid */
	struct relay relays[RELAYS_MAX];
	size_t relay_count;
	uint64_t next_probe_us, next_gossip_us, next_sync_us;
	uint32_t local_health; /* see swim_local_health */
};

/* --- Sending. */

static void send_to(struct swim *s, const struct gossip_address *address,
		    const struct membership_entry *to, const struct gossip_message *m)
{
	uint8_t bytes[GOSSIP_BYTES];
	struct wire_writer w = wire_writer(bytes, sizeof(bytes));

	gossip_write(m, &w);
	membership_write_updates(&s->members, to, &w);
	if (address->size > 0)
		s->config.send(s->config.arg, address, span_of(bytes, w.used));
}

static void send_member(struct swim *s, const struct membership_entry *to, enum gossip_type type)
{
	send_to(s, &to->address, to, &(struct gossip_message){ .type = type });
}

static void send_list(struct swim *s, const struct gossip_address *address)
{
	size_t index = 0;
	bool is_more = true;

	while (is_more) {
		uint8_t bytes[GOSSIP_BYTES];
		struct wire_writer w = wire_writer(bytes, sizeof(bytes));

		gossip_write(&(struct gossip_message){ .type = GOSSIP_LIST }, &w);
		is_more = membership_write_list(&s->members, &index, &w);
		s->config.send(s->config.arg, address, span_of(bytes, w.used));
	}
}

/*
 * Choose up to `wanted` live members uniformly, excluding the local one and index `but`. Store
 * their indexes in out, and return their count.
 */
static size_t sample_members(struct swim *s, size_t but, size_t wanted, size_t *out)
{
	size_t seen = 0;

	for (size_t i = 1; i < s->members.count; i++) {
		enum gossip_state state = s->members.all[i].state;
		size_t address = seen;

		if (i == but || (state != GOSSIP_ALIVE && state != GOSSIP_SUSPECT))
			continue;
		/* Reservoir sampling: candidate n is selected with probability wanted / n. */
		if (seen++ >= wanted)
			address = splitmix_below(&s->random_state, seen);
		if (address < wanted)
			out[address] = i;
	}
	return seen < wanted ? seen : wanted;
}

static void degrade_local_health(struct swim *s, uint32_t more)
{
	s->local_health = s->local_health + more < HEALTH_MAX ? s->local_health + more : HEALTH_MAX;
}

/* --- Probes. */

static void shuffle(struct swim *s)
{
	size_t count = s->members.count - 1;

	s->order = mem_resize(s->order, count + 1, sizeof(s->order[0]));
	for (size_t i = 0; i < count; i++) {
		size_t other = splitmix_below(&s->random_state, i + 1);

		s->order[i] = s->order[other];
		s->order[other] = i + 1;
	}
	s->order_count = count;
	s->order_next = 0;
	s->generation = s->members.generation;
}

/* Return the next live member in a shuffled round robin, so each is probed within two rounds. */
static struct membership_entry *next_target(struct swim *s)
{
	for (size_t i = 0; i < 2 * s->members.count; i++) {
		struct membership_entry *e;

		if (s->order_next == s->order_count || s->generation != s->members.generation)
			shuffle(s);
		if (s->order_count == 0)
			return NULL;
		e = &s->members.all[s->order[s->order_next++]];
		if (e->state == GOSSIP_ALIVE || e->state == GOSSIP_SUSPECT)
			return e;
	}
	return NULL;
}

static void ping(struct swim *s, const struct membership_entry *to, uint64_t number)
{
	send_to(s, &to->address, to,
		&(struct gossip_message){
			.type = GOSSIP_PING, .number = number, .about = span_str(to->name) });
}

static void begin_probe(struct swim *s, uint64_t now_us)
{
	struct membership_entry *target = next_target(s);
	uint64_t interval_us = s->config.interval_us * (s->local_health + 1);

	s->next_probe_us = now_us + interval_us;
	if (target == NULL)
		return;
	s->probe = (struct swim_probe){ .is_open = true,
					.target = (size_t)(target - s->members.all),
					.number = splitmix_next(&s->random_state),
					.help_us = now_us + interval_us / 2 };
	ping(s, target, s->probe.number);
}

static void probe_indirectly(struct swim *s)
{
	struct gossip_message m = { .type = GOSSIP_PING_REQUEST,
				    .number = s->probe.number,
				    .about = span_str(s->members.all[s->probe.target].name) };
	size_t helpers[HELPERS] = { 0 },
	       count = sample_members(s, s->probe.target, HELPERS, helpers);

	s->probe.help_us = UINT64_MAX;
	s->probe.missing = (uint32_t)count;
	for (size_t i = 0; i < count; i++)
		send_to(s, &s->members.all[helpers[i]].address, &s->members.all[helpers[i]], &m);
}

static void end_probe(struct swim *s, uint64_t now_us)
{
	if (!s->probe.is_open)
		return;
	s->probe.is_open = false;
	if (s->generation != s->members.generation)
		return; /* the target's index is stale */
	degrade_local_health(s, 1 + s->probe.missing);
	membership_suspect(&s->members, &s->members.all[s->probe.target], now_us);
}

/* --- Indirect pings. */

static void relay_ping(struct swim *s, const struct swim_sender *from,
		       const struct gossip_message *m, uint64_t now_us)
{
	const struct membership_entry *target = membership_find(&s->members, m->about);
	struct relay *r = &s->relays[s->relay_count];

	if (target == NULL || s->relay_count == RELAYS_MAX)
		return;
	*r = (struct relay){ .number = splitmix_next(&s->random_state),
			     .asked_number = m->number,
			     .to = from->address,
			     .end_us = now_us + s->config.interval_us * 2 / 5 };
	s->relay_count++;
	ping(s, target, r->number);
}

static void answer_relay(struct swim *s, size_t index, enum gossip_type type)
{
	struct relay r = s->relays[index];

	s->relays[index] = s->relays[--s->relay_count];
	send_to(s, &r.to, NULL, &(struct gossip_message){ .type = type, .number = r.asked_number });
}

static size_t find_relay(const struct swim *s, uint64_t number)
{
	size_t i = 0;

	while (i < s->relay_count && s->relays[i].number != number)
		i++;
	return i;
}

/* --- Receiving. */

/* Return a ping number that depends on the sender's replay window, so old replies do not match. */
static uint64_t challenge(const struct swim *s, struct span name)
{
	const struct membership_entry *e = membership_find(&s->members, name);

	return splitmix_of(s->secret ^ xxh3(name, e == NULL ? 0 : e->window.highest));
}

/* Return whether m acknowledges an outstanding ping, which proves that it is fresh. */
static bool is_answer(const struct swim *s, const struct swim_sender *from,
		      const struct gossip_message *m)
{
	return m->type == GOSSIP_ACK && (m->number == challenge(s, from->name) ||
					 (s->probe.is_open && m->number == s->probe.number) ||
					 find_relay(s, m->number) < s->relay_count);
}

/*
 * Record the sender as alive and return true. If the message may be a replay, challenge the sender
 * and return false.
 */
static bool admit(struct swim *s, const struct swim_sender *from, const struct gossip_message *m,
		  uint64_t now_us)
{
	struct membership_entry *e = membership_find(&s->members, from->name);
	struct gossip_update alive = { .state = GOSSIP_ALIVE,
				       .incarnation = from->incarnation,
				       .address = from->address,
				       .name = from->name };
	bool is_unknown = e == NULL, is_new = is_unknown || e->window.highest == 0;

	if (is_new || !heartbeat_window_add(&e->window, from->number)) {
		if (!is_answer(s, from, m)) {
			send_to(s, &from->address, e,
				&(struct gossip_message){ .type = GOSSIP_PING,
							  .number = challenge(s, from->name),
							  .about = from->name });
			return false;
		}
		if (e != NULL)
			e->window = (struct heartbeat_window){ .highest = 0 };
	}
	(void)membership_update(&s->members, &alive, false, now_us); /* never the local member */
	e = membership_find(&s->members, from->name);
	if (e == NULL)
		return false; /* the table is full */
	if (e->window.highest == 0)
		(void)heartbeat_window_add(&e->window, from->number); /* start the window */
	e->heard_us = now_us;
	e->address = from->address;
	if (is_unknown)
		send_member(s, e, GOSSIP_JOIN); /* it may know other members */
	return true;
}

static void read_updates(struct swim *s, struct wire *updates, bool is_list, uint64_t now_us)
{
	struct gossip_update u;

	while (gossip_next(updates, &u))
		if (membership_update(&s->members, &u, is_list, now_us)) {
			degrade_local_health(s, 1); /* being accused suggests local slowness */
			s->next_gossip_us = now_us;
		}
}

static void acknowledge(struct swim *s, uint64_t number)
{
	if (s->probe.is_open && number == s->probe.number) {
		s->probe.is_open = false;
		s->local_health -= s->local_health > 0;
	} else if (find_relay(s, number) < s->relay_count) {
		answer_relay(s, find_relay(s, number), GOSSIP_ACK);
	}
}

bool swim_receive(struct swim *s, const struct swim_sender *from, struct span message,
		  uint64_t now_us)
{
	const struct membership_entry *e;
	struct gossip_message m;
	struct wire updates;

	if (span_equal(from->name, span_str(s->members.all[0].name)))
		return from->incarnation == s->members.all[0].incarnation; /* a message to itself */
	if (gossip_read(&m, &updates, message) < 0)
		return true;
	/* Reply before admit(), or two new members would challenge each other endlessly. */
	if (m.type == GOSSIP_PING && span_equal(m.about, span_str(s->members.all[0].name)))
		send_to(s, &from->address, membership_find(&s->members, from->name),
			&(struct gossip_message){ .type = GOSSIP_ACK, .number = m.number });
	if (!admit(s, from, &m, now_us))
		return true;
	read_updates(s, &updates, m.type == GOSSIP_LIST, now_us);
	if (m.type == GOSSIP_ACK)
		acknowledge(s, m.number);
	else if (m.type == GOSSIP_NACK && m.number == s->probe.number)
		s->probe.missing -= s->probe.missing > 0;
	else if (m.type == GOSSIP_PING_REQUEST)
		relay_ping(s, from, &m, now_us);
	else if (m.type == GOSSIP_JOIN)
		send_list(s, &from->address);
	e = membership_find(&s->members, from->name);
	if (e != NULL && e->state != GOSSIP_ALIVE && m.type != GOSSIP_PING)
		send_member(s, e, GOSSIP_NEWS); /* let it refute */
	return true;
}

void swim_join(struct swim *s, const struct gossip_address *address)
{
	send_to(s, address, NULL, &(struct gossip_message){ .type = GOSSIP_JOIN });
}

/* --- Time. */

static void send_updates(struct swim *s, uint64_t now_us)
{
	size_t to[HELPERS] = { 0 }, count;

	s->next_gossip_us = now_us + s->config.interval_us / NEWS_PARTS;
	count = sample_members(s, 0, HELPERS, to);
	for (size_t i = 0; i < count; i++)
		send_member(s, &s->members.all[to[i]], GOSSIP_NEWS);
}

/* Request the member list from a random member that has not left, even if it is believed dead. */
static void synchronize(struct swim *s, uint64_t now_us)
{
	size_t index = splitmix_below(&s->random_state, s->members.count);

	s->next_sync_us = now_us + SYNC_INTERVALS * s->config.interval_us;
	if (index != 0 && s->members.all[index].state != GOSSIP_LEFT)
		send_member(s, &s->members.all[index], GOSSIP_JOIN);
}

void swim_tick(struct swim *s, uint64_t now_us)
{
	for (size_t i = s->relay_count; i-- > 0;)
		if (now_us >= s->relays[i].end_us)
			answer_relay(s, i, GOSSIP_NACK);
	if (s->probe.is_open && now_us >= s->probe.help_us &&
	    s->generation == s->members.generation)
		probe_indirectly(s);
	if (now_us >= s->next_probe_us) {
		end_probe(s, now_us);
		begin_probe(s, now_us);
	}
	membership_tick(&s->members, now_us);
	if (now_us >= s->next_gossip_us && membership_has_updates(&s->members))
		send_updates(s, now_us);
	if (now_us >= s->next_sync_us)
		synchronize(s, now_us);
}

static uint64_t earlier(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

uint64_t swim_due_us(const struct swim *s)
{
	uint64_t due_us = earlier(s->next_probe_us, s->next_sync_us);

	for (size_t i = 0; i < s->relay_count; i++)
		due_us = earlier(due_us, s->relays[i].end_us);
	if (s->probe.is_open && s->generation == s->members.generation)
		due_us = earlier(due_us, s->probe.help_us);
	if (s->members.alive_count > 1 && membership_has_updates(&s->members))
		due_us = earlier(due_us, s->next_gossip_us);
	return earlier(due_us, membership_due_us(&s->members));
}

/* --- Lifecycle. */

struct swim *swim_new(const struct swim_config *config)
{
	struct swim *s = mem_zalloc(1, sizeof(*s));

	assert(config->interval_us > 0);
	s->config = *config;
	s->members = (struct membership){ .interval_us = config->interval_us,
					  .on_change = config->on_change,
					  .arg = config->arg };
	membership_init(&s->members, config->name, config->incarnation);
	s->random_state = config->seed;
	s->secret = splitmix_next(&s->random_state);
	return s;
}

void swim_free(struct swim *s)
{
	if (s == NULL)
		return;
	membership_release(&s->members);
	mem_free(s->order);
	mem_free(s);
}

void swim_leave(struct swim *s)
{
	size_t to[LEAVE_MESSAGES] = { 0 }, count = sample_members(s, 0, LEAVE_MESSAGES, to);

	membership_leave(&s->members);
	for (size_t i = 0; i < count; i++)
		send_member(s, &s->members.all[to[i]], GOSSIP_NEWS);
}

const struct membership *swim_members(const struct swim *s)
{
	return &s->members;
}

uint32_t swim_local_health(const struct swim *s)
{
	return s->local_health;
}
