/*
 * Implements the transport guarantee that cores rely on: the messages of a session arrive in order,
 * or the session ends.
 *
 * A lost message therefore ends its session. Both ends learn that after a delay, and a new session
 * follows. Messages of the old session may still arrive, late or duplicated, and the core must
 * ignore them.
 */
#include "sim/consensus/net.h"

#include <string.h>

#include "base/mem.h"
#include "sim/consensus/sim.h"

static uint64_t delay_us(struct sim *s)
{
	return s->delay_us / 4 + sim_random(s, s->delay_us) +
	       (sim_happens(s, 0.02) ? sim_random(s, 40000) : 0);
}

/* Notify one end, after a delay, that the session has started or ended. */
static void tell(struct sim *s, uint32_t at, uint32_t other, bool is_up, uint64_t after_us)
{
	sim_push(s,
		 (struct sim_event){ .type = EVENT_LINK,
				     .to = at,
				     .from = other,
				     .generation = s->members[at].generation,
				     .session = s->links[at][other].session,
				     .a = is_up },
		 after_us);
}

void net_connect(struct sim *s, uint32_t a, uint32_t b)
{
	struct net_link *there = &s->links[a][b], *back = &s->links[b][a];
	uint64_t to_a_us, to_b_us;

	if (!s->members[a].is_up || !s->members[b].is_up || there->is_up || there->cuts > 0 ||
	    back->cuts > 0 || !rollback_handshake(s, a, b))
		return;
	there->session = back->session = ++s->next_session;
	there->is_up = back->is_up = true;
	to_a_us = delay_us(s);
	to_b_us = delay_us(s);
	tell(s, a, b, true, to_a_us);
	tell(s, b, a, true, to_b_us);
	/* No message arrives before its receiver knows of the session. */
	there->arrive_us = s->now_us + to_b_us;
	back->arrive_us = s->now_us + to_a_us;
}

static void disconnect(struct sim *s, uint32_t a, uint32_t b)
{
	if (!s->links[a][b].is_up)
		return;
	s->links[a][b].is_up = s->links[b][a].is_up = false;
	tell(s, a, b, false, 1000 + sim_random(s, 200000));
	tell(s, b, a, false, 1000 + sim_random(s, 200000));
	/* Keep trying to reconnect. */
	sim_push(s, (struct sim_event){ .type = EVENT_RETRY, .to = a, .from = b },
		 sim_random(s, s->reconnect_us));
}

void net_break_all(struct sim *s, uint32_t a)
{
	for (uint32_t b = 0; b < s->member_count; b++)
		if (b != a)
			disconnect(s, a, b);
}

void net_retry(struct sim *s, const struct sim_event *event)
{
	net_connect(s, event->to, event->from);
	if (!s->links[event->to][event->from].is_up && s->members[event->to].is_up &&
	    s->members[event->from].is_up)
		sim_push(s, *event, 100000 + s->reconnect_us);
}

/* Do not announce the start of a session that has already been replaced. */
void net_told(struct sim *s, const struct sim_event *event)
{
	if (event->a != 0 && s->links[event->to][event->from].session != event->session)
		return;
	member_step(s, event->to,
		    (struct core_event){ .type = CORE_LINK,
					 .peer = event->from + 1,
					 .session = event->session,
					 .is_up = event->a != 0 });
}

static struct net_packet *pack(const struct core_effect *e)
{
	size_t entries_size = e->entry_count * sizeof(struct core_entry);
	struct net_packet *p = mem_alloc(sizeof(*p) + entries_size + e->head_size);

	p->head_size = e->head_size;
	p->entry_count = e->entry_count;
	if (entries_size > 0)
		memcpy(p->entries, e->entries, entries_size);
	memcpy(p->entries + p->entry_count, e->head, e->head_size);
	return p;
}

void net_send(struct sim *s, uint32_t from, const struct core_effect *e)
{
	uint32_t to = (uint32_t)e->peer - 1;
	struct net_link *link = &s->links[from][to];
	struct sim_event event = {
		.type = EVENT_MESSAGE, .to = to, .from = from, .session = e->session
	};
	uint64_t arrive_us;

	if (!link->is_up || link->session != e->session)
		return;
	s->stats.messages++;
	if (link->cuts > 0 || s->members[from].fate == FATE_MUTE ||
	    (s->loss > 0 && !s->is_calm && sim_happens(s, s->loss))) {
		disconnect(s, from, to);
		return;
	}
	event.data = pack(e);
	arrive_us = s->now_us + delay_us(s);
	link->arrive_us = arrive_us > link->arrive_us ? arrive_us : link->arrive_us + 1;
	sim_push(s, event, link->arrive_us - s->now_us);
	if (s->has_ghosts && sim_happens(s, 0.01)) {
		event.data = pack(e);
		event.a = 1;
		sim_push(s, event, 100000 + sim_random(s, 3000000));
	}
}

/*
 * Occasionally report partial data or change the election timeout, as a real host does when a
 * link's speed varies.
 */
static void step_pace(struct sim *s, const struct sim_event *event)
{
	if (sim_happens(s, 0.02))
		member_step(s, event->to,
			    (struct core_event){ .type = CORE_HEARD,
						 .peer = event->from + 1,
						 .session = event->session });
	if (sim_happens(s, 0.001) && s->members[event->to].is_up)
		member_step(s, event->to,
			    (struct core_event){ .type = CORE_SET_ELECTION_TIMEOUT,
						 .election_ms = s->config.election_ms *
								(1 + sim_random(s, 4)) });
}

/* A ghost (a duplicate message, marked by event->a) is delivered only in a later session. */
void net_deliver(struct sim *s, const struct sim_event *event)
{
	const struct net_packet *p = event->data;
	const struct core_blob *blobs[CORE_BATCH_ENTRIES_MAX];
	uint64_t session = event->session;

	if (event->a != 0) {
		if (s->links[event->from][event->to].session == session)
			return;
		s->stats.ghosts++;
		if (s->broken_rule == BREAK_SESSIONS)
			session = s->links[event->from][event->to].session;
	}
	for (uint32_t i = 0; i < p->entry_count; i++)
		blobs[i] = p->entries[i].blob;
	step_pace(s, event);
	if (!s->members[event->to].is_up)
		return; /* the member crashed in step_pace() */
	member_step(s, event->to,
		    (struct core_event){ .type = CORE_RECV,
					 .peer = event->from + 1,
					 .session = session,
					 .head = (const uint8_t *)(p->entries + p->entry_count),
					 .head_size = p->head_size,
					 .blobs = blobs,
					 .blob_count = p->entry_count });
}

/* Snapshots travel separately from messages; the event's b is whether the transfer completes. */
void net_send_snapshot(struct sim *s, uint32_t from, const struct core_effect *e)
{
	uint32_t to = (uint32_t)e->peer - 1;
	const struct net_link *link = &s->links[from][to];
	bool arrives = link->is_up && link->session == e->session && link->cuts == 0 &&
		       s->members[from].snapshot != NULL;

	sim_push(s,
		 (struct sim_event){ .type = EVENT_SNAPSHOT_ARRIVES,
				     .to = to,
				     .from = from,
				     .session = e->session,
				     .generation = s->members[from].generation,
				     .b = arrives && (s->is_calm || !sim_happens(s, 0.1)),
				     .snapshot = s->members[from].snapshot },
		 5000 + sim_random(s, 100000));
}

void net_snapshot_arrives(struct sim *s, const struct sim_event *event)
{
	struct sim_member *to = &s->members[event->to];
	const struct net_link *link = &s->links[event->from][event->to];
	const struct sim_snapshot *snapshot = event->snapshot;
	bool is_ok = event->b != 0 && to->is_up && link->is_up && link->session == event->session &&
		     !to->is_installing && !effect_is_held(to, CORE_INSTALL);

	if (is_ok) {
		to->incoming = snapshot;
		member_step(s, event->to,
			    (struct core_event){ .type = CORE_SNAPSHOT,
						 .snapshot = CORE_SNAPSHOT_RECEIVED,
						 .peer = event->from + 1,
						 .index = snapshot->index,
						 .epoch = snapshot->epoch,
						 .membership = &snapshot->membership });
	}
	sim_push(s,
		 (struct sim_event){ .type = EVENT_SNAPSHOT_SENT,
				     .to = event->from,
				     .from = event->to,
				     .generation = event->generation,
				     .a = snapshot == NULL ? 0 : snapshot->index,
				     .b = is_ok },
		 delay_us(s));
}

void net_snapshot_sent(struct sim *s, const struct sim_event *event)
{
	member_step(s, event->to,
		    (struct core_event){ .type = CORE_SNAPSHOT,
					 .snapshot = CORE_SNAPSHOT_SENT,
					 .peer = event->from + 1,
					 .index = event->a,
					 .is_ok = event->b != 0 });
}
