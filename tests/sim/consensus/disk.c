/*
 * A member's simulated disk: a list of records, of which a prefix is durable.
 *
 * A crash loses some of the records that are not durable. A record can also become corrupt. As in
 * the real log, a checksum detects that, and the record's header survives in a second copy.
 */
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "sim/consensus/sim.h"

enum {
	MIRROR_FIRST = 1024
};

struct core_entry *disk_entry(struct sim *s, uint32_t at, uint64_t index)
{
	struct sim_member *m = &s->members[at];
	uint64_t cap = m->mirror_cap == 0 ? MIRROR_FIRST : m->mirror_cap;

	while (index >= cap)
		cap *= 2;
	if (cap > m->mirror_cap) {
		m->mirror = mem_resize(m->mirror, cap, sizeof(m->mirror[0]));
		memset(m->mirror + m->mirror_cap, 0, (cap - m->mirror_cap) * sizeof(m->mirror[0]));
		m->mirror_cap = cap;
	}
	if (index > m->mirror_last)
		m->mirror_last = index;
	return &m->mirror[index];
}

static struct sim_record *add(struct sim_member *m, enum core_record_type type, uint64_t seq)
{
	struct sim_record *record;

	if (m->record_count == m->record_cap) {
		m->record_cap = m->record_cap == 0 ? 256 : m->record_cap * 2;
		m->records = mem_resize(m->records, m->record_cap, sizeof(m->records[0]));
	}
	record = &m->records[m->record_count++];
	record->type = type;
	record->seq = seq;
	record->is_damaged = false;
	return record;
}

void disk_sync(struct sim *s, uint32_t at)
{
	struct sim_member *m = &s->members[at];
	uint64_t delay_us = 50 + sim_random(s, 200);

	if (m->is_syncing || m->durable_count == m->record_count)
		return;
	m->is_syncing = true;
	if (sim_happens(s, 0.02))
		delay_us *= 50;
	delay_us = (uint64_t)((double)delay_us * m->disk_slow);
	/* On a full disk, nothing becomes durable until space is freed. */
	if (m->full_until_us > s->now_us)
		delay_us += m->full_until_us - s->now_us;
	sim_push(s,
		 (struct sim_event){ .type = EVENT_SYNCED,
				     .to = at,
				     .generation = m->generation,
				     .b = m->records[m->record_count - 1].seq },
		 delay_us);
}

/* The fsync has finished. It covers the records up to sequence number event->b. */
void disk_synced(struct sim *s, uint32_t at, const struct sim_event *event)
{
	struct sim_member *m = &s->members[at];

	if (m->is_stalled)
		return;
	m->is_syncing = false;
	if (m->is_sick) {
		/* After EIO the contents of the disk are unknown, so the process exits. */
		m->is_sick = false;
		s->stats.disk_errors++;
		member_crash(s, at);
		return;
	}
	while (m->durable_count < m->record_count && m->records[m->durable_count].seq <= event->b)
		m->durable_count++;
	m->persisted_seq = event->b;
	member_synced(s, at, event);
}

void disk_persist(struct sim *s, uint32_t at, const struct core_effect *e)
{
	struct sim_member *m = &s->members[at];

	if (e->entry_count == 0) {
		struct sim_record *record = add(m, CORE_RECORD_STATE, e->seq);

		memcpy(record->state, e->head, e->head_size);
		record->state_size = e->head_size;
		/*
		 * Fail the next fsync, to crash the member while a new promise is not yet durable.
		 */
		if (s->now_us < s->churn_until_us && sim_happens(s, 0.1))
			m->is_sick = true;
	}
	for (uint32_t i = 0; i < e->entry_count; i++) {
		const struct core_entry *entry = &e->entries[i];
		struct core_entry *held = disk_entry(s, at, entry->index);

		add(m, CORE_RECORD_ENTRY, e->seq)->entry = *entry;
		if (held->index != 0 && held->blob == NULL && entry->blob != NULL &&
		    entry->index > m->applied)
			s->stats.repairs++;
		else if (held->index != 0 && !judge_same(held, entry))
			s->stats.truncations++;
		*held = *entry;
	}
	disk_sync(s, at);
}

void disk_trim(struct sim *s, uint32_t at, uint64_t index)
{
	struct sim_member *m = &s->members[at];
	uint32_t kept = 0, durable = 0, last_state = 0;

	for (uint32_t i = 0; i < m->durable_count; i++)
		if (m->records[i].type == CORE_RECORD_STATE)
			last_state = i;
	for (uint32_t i = 0; i < m->record_count; i++) {
		const struct sim_record *r = &m->records[i];

		if (i < m->durable_count &&
		    (r->type == CORE_RECORD_ENTRY ? r->entry.index <= index : i < last_state))
			continue;
		durable += i < m->durable_count;
		if (kept != i)
			m->records[kept] = *r;
		kept++;
	}
	m->record_count = kept;
	m->durable_count = durable;
	for (uint64_t i = index; i > 0 && i < m->mirror_cap && m->mirror[i].blob != NULL; i--)
		if (i < m->applied)
			m->mirror[i].blob = NULL;
}

void disk_load(struct sim *s, uint32_t at, const struct core_effect *e)
{
	struct sim_member *m = &s->members[at];
	size_t size = sizeof(struct net_packet) + e->count * sizeof(struct core_entry);
	struct net_packet *packet = mem_alloc(size);

	packet->entry_count = 0;
	for (uint64_t i = e->first; i < e->first + e->count && i <= m->mirror_last; i++) {
		if (m->mirror[i].index != i || m->mirror[i].blob == NULL)
			break;
		packet->entries[packet->entry_count++] = m->mirror[i];
	}
	s->stats.loads += packet->entry_count > 0;
	sim_push(s,
		 (struct sim_event){ .type = EVENT_LOADED,
				     .to = at,
				     .generation = m->generation,
				     .a = e->peer,
				     .data = packet },
		 100 + sim_random(s, 1000));
}

/* A prefix of the unsynced records may have reached the disk anyway. */
void disk_crash(struct sim *s, uint32_t at)
{
	struct sim_member *m = &s->members[at];

	if (m->record_count > m->durable_count)
		m->record_count = m->durable_count +
				  (uint32_t)sim_random(s, m->record_count - m->durable_count + 1);
	m->durable_count = m->record_count;
	if (s->broken_rule == BREAK_TORN && m->record_count > 0)
		m->durable_count = --m->record_count;
	m->is_syncing = m->is_stalled = false;
}

void disk_replay(struct sim *s, uint32_t at)
{
	struct sim_member *m = &s->members[at];

	for (uint32_t i = 0; i < m->record_count; i++) {
		struct sim_record *r = &m->records[i];
		struct core_record record = { .type = r->type };

		if (m->id == s->damaged_member && r->type == CORE_RECORD_ENTRY &&
		    sim_happens(s, 0.05))
			r->is_damaged = true;
		if (r->is_damaged && s->broken_rule == BREAK_DAMAGE) {
			m->record_count = m->durable_count = i;
			break;
		}
		if (r->type == CORE_RECORD_STATE) {
			if (s->broken_rule == BREAK_VOTE)
				continue;
			record.state = r->state;
			record.state_size = r->state_size;
		} else {
			struct core_entry *held = disk_entry(s, at, r->entry.index);

			record.entry = r->entry;
			if (r->is_damaged)
				record.entry.blob = NULL;
			/* If an earlier record has the same entry, keep its intact body. */
			if (held->index == 0 || held->epoch != r->entry.epoch || !r->is_damaged)
				*held = record.entry;
		}
		s->ops->step(m->core,
			     &(struct core_event){ .type = CORE_REPLAY,
						   .now_ms = member_clock_ms(s, at),
						   .record = &record },
			     &m->out);
	}
}
