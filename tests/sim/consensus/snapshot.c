/*
 * A member's snapshots: saving one in chunks while the store keeps changing, installing one that a
 * peer sent, and restoring the latest at boot.
 */
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "sim/consensus/sim.h"

enum {
	PIECE_BYTES = 16 << 10
};

void snapshot_start(struct sim *s, uint32_t at)
{
	struct sim_member *m = &s->members[at];
	uint64_t last = m->snapshot == NULL ? 0 : m->snapshot->index;
	struct kv_status status;

	if (m->saver != NULL || m->is_installing ||
	    m->applied < last + (m->needs_snapshot ? 1 : s->snapshot_every))
		return;
	m->needs_snapshot = false;
	m->saver = kv_snapshot_open(m->kv);
	kv_status(m->kv, &status);
	m->saved = (struct sim_snapshot){ .index = m->applied,
					  .epoch = m->mirror[m->applied].epoch,
					  .store_index = status.applied_index,
					  .membership = m->membership };
	if (s->broken_rule == BREAK_MEMBERS)
		m->saved.membership = s->first_membership;
	if (s->broken_rule == BREAK_SNAPSHOT)
		m->saved.index++;
	buf_reset(&m->saved_bytes);
	sim_push(s,
		 (struct sim_event){ .type = EVENT_PIECE, .to = at, .generation = m->generation },
		 100 + sim_random(s, 5000));
}

void snapshot_cancel(struct sim_member *m)
{
	kv_snapshot_close(m->saver);
	m->saver = NULL;
}

static struct core_event event_of(enum core_snapshot what, const struct sim_snapshot *snapshot)
{
	return (struct core_event){ .type = CORE_SNAPSHOT,
				    .snapshot = what,
				    .index = snapshot->index,
				    .epoch = snapshot->epoch,
				    .membership = &snapshot->membership };
}

void snapshot_piece(struct sim *s, uint32_t at)
{
	struct sim_member *m = &s->members[at];
	struct sim_snapshot *snapshot;
	struct core_event event;
	uint64_t before;

	if (m->saver == NULL)
		return;
	if (kv_snapshot_read(m->saver, &m->saved_bytes, PIECE_BYTES)) {
		sim_push(s,
			 (struct sim_event){
				 .type = EVENT_PIECE, .to = at, .generation = m->generation },
			 100 + sim_random(s, 5000));
		return;
	}
	snapshot_cancel(m);
	if (m->snapshot != NULL && m->saved.index <= m->snapshot->index)
		return;
	snapshot = sim_keep(s, sizeof(*snapshot));
	*snapshot = m->saved;
	snapshot->size = m->saved_bytes.size;
	snapshot->bytes = sim_keep(s, snapshot->size);
	memcpy(snapshot->bytes, m->saved_bytes.data, snapshot->size);
	before = m->snapshot == NULL ? 0 : m->snapshot->index;
	m->snapshot = snapshot;
	s->stats.snapshots++;
	backup_check(s, snapshot);
	event = event_of(CORE_SNAPSHOT_TAKEN, snapshot);
	event.seq = sim_happens(s, 0.3) ? before : 0; /* trim as if entries were large */
	member_step(s, at, event);
}

/* Replace the member's store with the contents of a snapshot. */
static void restore(struct sim *s, uint32_t at, const struct sim_snapshot *snapshot)
{
	struct sim_member *m = &s->members[at];
	struct kv_restore *r = kv_restore_open(&(struct kv_restore_config){ 0 });
	struct err err = { .text = "" };
	struct kv *kv = NULL;
	struct core_entry *base = disk_entry(s, at, snapshot->index);

	if (kv_restore_add(r, span_of(snapshot->bytes, snapshot->size), &err) < 0 ||
	    kv_restore_end(r, &kv, &err) < 0) {
		sim_fail(s, "snapshot: member %llu cannot read it: %s", (unsigned long long)m->id,
			 err.text);
		kv_restore_free(r);
		return;
	}
	kv_restore_free(r);
	snapshot_cancel(m);
	kv_free(m->kv);
	m->kv = kv;
	m->membership = snapshot->membership;
	m->applied = snapshot->index;
	if (m->commit < m->applied)
		m->commit = m->applied;
	base->index = snapshot->index;
	base->epoch = snapshot->epoch;
	judge_restored(s, at);
}

void snapshot_install(struct sim *s, uint32_t at, const struct core_effect *e)
{
	struct sim_member *m = &s->members[at];

	if (m->incoming == NULL || m->incoming->index != e->index) {
		sim_fail(s, "snapshot: member %llu was told to install one that it does not have",
			 (unsigned long long)m->id);
		return;
	}
	m->is_installing = true;
	sim_push(s,
		 (struct sim_event){
			 .type = EVENT_INSTALLED, .to = at, .generation = m->generation },
		 500 + sim_random(s, 20000));
}

void snapshot_installed(struct sim *s, uint32_t at)
{
	struct sim_member *m = &s->members[at];

	s->stats.installs++;
	m->snapshot = m->incoming;
	m->incoming = NULL;
	m->is_installing = false;
	restore(s, at, m->snapshot);
	member_step(s, at, event_of(CORE_SNAPSHOT_INSTALLED, m->snapshot));
}

void snapshot_boot(struct sim *s, uint32_t at)
{
	struct sim_member *m = &s->members[at];
	struct core_record base = { .type = CORE_RECORD_BASE };

	if (m->snapshot == NULL)
		return;
	restore(s, at, m->snapshot);
	base.index = m->snapshot->index;
	base.epoch = m->snapshot->epoch;
	base.membership = m->snapshot->membership;
	s->ops->step(m->core,
		     &(struct core_event){ .type = CORE_REPLAY,
					   .now_ms = member_clock_ms(s, at),
					   .record = &base },
		     &m->out);
}
