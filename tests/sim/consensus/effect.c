/*
 * Carries out the effects that a core requests. An effect is held until the record that it depends
 * on is durable.
 */
#include <string.h>

#include "base/mem.h"
#include "sim/consensus/sim.h"

static void on_role(struct sim *s, uint32_t at, const struct core_effect *e)
{
	struct sim_member *m = &s->members[at];

	if (e->is_leader && !m->is_leader) {
		s->stats.leaders++;
		if (s->now_us < s->churn_until_us) {
			m->fate = (enum sim_fate)sim_random(s, 3);
			m->crash_in = 1 + (uint32_t)sim_random(s, m->fate == FATE_OPEN ? 60 : 200);
		}
	}
	m->leader = e->peer;
	if (e->is_leader && !m->is_leader) {
		m->is_leader = true;
		judge_leads(s, at, e->epoch);
		lease_lead(s, at);
	}
	m->is_leader = e->is_leader;
	sim_note(s, "%llu: leader %llu in epoch %llu", (unsigned long long)m->id,
		 (unsigned long long)e->peer, (unsigned long long)e->epoch);
}

void effect_carry_out(struct sim *s, uint32_t at, const struct core_effect *e)
{
	struct sim_member *m = &s->members[at];

	switch (e->type) {
	case CORE_PERSIST:
		disk_persist(s, at, e);
		break;
	case CORE_SEND:
		net_send(s, at, e);
		break;
	case CORE_COMMIT:
		if (e->index > m->commit)
			m->commit = e->index;
		break;
	case CORE_READ_OK:
		request_read_ok(s, at, e);
		break;
	case CORE_OUTCOME:
		request_outcome(s, at, e);
		break;
	case CORE_ROLE:
		on_role(s, at, e);
		break;
	case CORE_LOAD:
		disk_load(s, at, e);
		break;
	case CORE_SEND_SNAPSHOT:
		net_send_snapshot(s, at, e);
		break;
	case CORE_INSTALL:
		snapshot_install(s, at, e);
		break;
	case CORE_TRIM:
		disk_trim(s, at, e->index);
		break;
	}
}

void effect_hold(struct sim_member *m, const struct core_effect *e)
{
	size_t entries_size = e->entry_count * sizeof(struct core_entry);
	struct sim_held *h = mem_alloc(sizeof(*h) + entries_size + e->head_size);

	h->effect = *e;
	h->effect.entries = h->entries;
	h->effect.head = (const uint8_t *)(h->entries + e->entry_count);
	if (entries_size > 0)
		memcpy(h->entries, e->entries, entries_size);
	if (e->head_size > 0)
		memcpy(h->entries + e->entry_count, e->head, e->head_size);
	if (m->held_count == m->held_cap) {
		m->held_cap = m->held_cap == 0 ? 32 : m->held_cap * 2;
		m->held = mem_resize(m->held, m->held_cap, sizeof(struct sim_held *));
	}
	m->held[m->held_count++] = h;
	/* The next leader is announced after the sync, but the old one is gone already. */
	if (e->type == CORE_ROLE) {
		m->leader = 0;
		m->is_leader = false;
	}
}

bool effect_is_held(const struct sim_member *m, enum core_effect_type type)
{
	for (uint32_t i = 0; i < m->held_count; i++)
		if (m->held[i]->effect.type == type)
			return true;
	return false;
}

/* Carrying out an effect neither holds another nor steps the core, so the list is stable here. */
void effect_release(struct sim *s, uint32_t at)
{
	struct sim_member *m = &s->members[at];
	uint32_t kept = 0, count = m->held_count;

	for (uint32_t i = 0; i < count; i++) {
		struct sim_held *h = m->held[i];

		if (h->effect.seq > m->persisted_seq) {
			m->held[kept++] = h;
			continue;
		}
		effect_carry_out(s, at, &h->effect);
		mem_free(h);
	}
	m->held_count = kept;
}
