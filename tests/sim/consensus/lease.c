/*
 * Lease expiry on the leader.
 *
 * The leader scans the store periodically. A lease's TTL starts when the leader first sees its
 * latest renewal, so a new leader treats all leases as just renewed. When a lease runs out, the
 * leader proposes an expiry that names the renewal it is based on.
 */
#include "base/array.h"
#include "base/mem.h"
#include "core/kv/lease.h"
#include "sim/consensus/sim.h"

enum {
	TICK_MS = 100,
	STALL_MS = 500,
	AGAIN_MS = 1000,
	WORK_MAX = 4000
};

void lease_lead(struct sim *s, uint32_t at)
{
	struct sim_member *m = &s->members[at];

	m->lease_count = 0;
	m->led_from = m->applied;
	if (m->tick_ms == 0)
		sim_push(s,
			 (struct sim_event){
				 .type = EVENT_TICK, .to = at, .generation = m->generation },
			 TICK_MS * 1000);
	m->tick_ms = member_clock_ms(s, at);
}

static struct sim_lease *find(struct sim *s, struct sim_member *m, const struct kv_lease *lease)
{
	struct sim_lease *l = NULL;

	for (uint32_t i = 0; i < m->lease_count && l == NULL; i++)
		if (m->leases[i].id == lease->id)
			l = &m->leases[i];
	if (l != NULL && (l->renewal == lease->renewal || s->broken_rule == BREAK_LEASE_RENEWAL))
		return l;
	if (l == NULL) {
		if (m->lease_count == m->lease_cap) {
			m->lease_cap = m->lease_cap == 0 ? 16 : m->lease_cap * 2;
			m->leases = mem_resize(m->leases, m->lease_cap, sizeof(m->leases[0]));
		}
		l = &m->leases[m->lease_count++];
	}
	*l = (struct sim_lease){ .id = lease->id,
				 .renewal = lease->renewal,
				 .deadline_ms = m->tick_ms + lease->ttl_s * 1000 };
	if (s->broken_rule == BREAK_LEASE_TAKEOVER && lease->renewal <= m->led_from)
		l->deadline_ms = m->tick_ms;
	return l;
}

static void propose(struct sim *s, uint32_t at, struct sim_op *op)
{
	member_step(s, at,
		    (struct core_event){ .type = CORE_PROPOSE,
					 .kind = CORE_DATA,
					 .blob = &op_encode(s, op, member_clock_ms(s, at))->blob });
}

static void expire(struct sim *s, uint32_t at, const struct sim_lease *l)
{
	struct sim_op *op = sim_keep(s, sizeof(*op));

	*op = (struct sim_op){ .type = OP_EXPIRE, .lease = l->id, .renewal = l->renewal };
	if (s->broken_rule == BREAK_LEASE_INDEX)
		op->renewal = UINT64_MAX;
	propose(s, at, op);
}

/* Propose the work limit, as a real leader does once every member supports it. */
static void set_limit(struct sim *s, uint32_t at)
{
	struct sim_op *op = sim_keep(s, sizeof(*op));

	*op = (struct sim_op){ .type = OP_LIMIT, .value = WORK_MAX };
	propose(s, at, op);
}

/* Skip expiry on the first tick after a stall, because renewals may be waiting in the sockets. */
void lease_tick(struct sim *s, uint32_t at)
{
	struct sim_member *m = &s->members[at];
	uint64_t now_ms = member_clock_ms(s, at), generation = m->generation;
	bool has_stalled = now_ms > m->tick_ms + STALL_MS;
	struct sim_lease due[8];
	uint32_t due_count = 0;

	m->tick_ms = 0;
	if (!m->is_leader)
		return;
	m->tick_ms = now_ms;
	sim_push(s, (struct sim_event){ .type = EVENT_TICK, .to = at, .generation = m->generation },
		 TICK_MS * 1000);
	for (const struct kv_lease *k = kv_lease_first(m->kv); k != NULL; k = kv_lease_next(k)) {
		struct sim_lease *l = find(s, m, k);

		if (has_stalled || now_ms < l->deadline_ms || now_ms < l->asked_ms + AGAIN_MS ||
		    due_count == ARRAY_COUNT(due))
			continue;
		l->asked_ms = now_ms;
		due[due_count++] = *l;
	}
	/* Propose only after the scan, because each step may change the store. */
	for (uint32_t i = 0; i < due_count && m->generation == generation; i++)
		expire(s, at, &due[i]);
	if (m->generation == generation && m->is_leader && !s->is_calm && sim_happens(s, 0.02))
		set_limit(s, at);
}
