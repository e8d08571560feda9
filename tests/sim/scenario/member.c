/*
 * A member in a scenario: one consensus core with its disk and state machine.
 */
#include <assert.h>
#include <string.h>

#include "sim/scenario/world.h"

/* A short name for the casts in printf arguments. */
typedef unsigned long long ull;

/* --- Effects */

static void persist(struct world *w, struct member *m, const struct core_effect *e)
{
	char text[256];

	if (m->record_count + e->entry_count + 1 > WORLD_RECORDS_MAX) {
		say_broken(w, " %llu: the disk of the scenario is full", (ull)m->id);
		return;
	}
	if (e->entry_count == 0) {
		struct record *record = &m->records[m->record_count++];

		*record = (struct record){ .type = CORE_RECORD_STATE,
					   .seq = e->seq,
					   .state_size = e->head_size };
		memcpy(record->state, e->head, e->head_size);
		say(w, "%llu: writes its state", (ull)m->id);
	}
	for (uint32_t i = 0; i < e->entry_count; i++) {
		const struct core_entry *entry = &e->entries[i];

		m->records[m->record_count++] = (struct record){ .type = CORE_RECORD_ENTRY,
								 .seq = e->seq,
								 .entry = *entry };
		/*
		 * A later record replaces the entry at its index. In another epoch, it also
		 * supersedes the following entries.
		 */
		m->log[entry->index] = *entry;
		say(w, "%llu: writes %s", (ull)m->id, entry_text(entry, text, sizeof(text)));
	}
}

static void on_role(struct world *w, struct member *m, const struct core_effect *e)
{
	m->is_leader = e->is_leader;
	if (e->is_leader)
		say(w, "%llu: leads in epoch %llu", (ull)m->id, (ull)e->epoch);
	else if (e->peer != 0)
		say(w, "%llu: follows %llu in epoch %llu", (ull)m->id, (ull)e->peer, (ull)e->epoch);
	else
		say(w, "%llu: knows no leader in epoch %llu", (ull)m->id, (ull)e->epoch);
}

static void on_outcome(struct world *w, const struct member *m, const struct core_effect *e)
{
	switch (e->outcome) {
	case CORE_ACCEPTED:
		say(w, "%llu: accepted at %llu/%llu", (ull)m->id, (ull)e->index, (ull)e->epoch);
		return;
	case CORE_NOT_LEADER:
		say(w, "%llu: refused, ask %llu", (ull)m->id, (ull)e->peer);
		return;
	case CORE_FULL:
		say(w, "%llu: refused for now", (ull)m->id);
		return;
	case CORE_REFUSED:
		say(w, "%llu: refused permanently", (ull)m->id);
		return;
	case CORE_LOST:
		say(w, "%llu: lost", (ull)m->id);
		return;
	}
}

static void trim(struct member *m, uint64_t index)
{
	uint32_t kept = 0, durable = 0, last_state = 0;

	for (uint32_t i = 0; i < m->durable_count; i++)
		if (m->records[i].type == CORE_RECORD_STATE)
			last_state = i;
	for (uint32_t i = 0; i < m->record_count; i++) {
		const struct record *r = &m->records[i];

		if (i < m->durable_count &&
		    (r->type == CORE_RECORD_ENTRY ? r->entry.index <= index : i < last_state))
			continue;
		durable += i < m->durable_count;
		m->records[kept++] = *r;
	}
	m->record_count = kept;
	m->durable_count = durable;
}

static void act(struct world *w, struct member *m, const struct core_effect *e)
{
	switch (e->type) {
	case CORE_PERSIST:
		persist(w, m, e);
		return;
	case CORE_SEND:
	case CORE_SEND_SNAPSHOT:
		network_send(w, m, e);
		return;
	case CORE_COMMIT:
		if (e->index > m->commit)
			m->commit = e->index;
		return;
	case CORE_READ_OK:
		if (m->read_count < WORLD_READS_MAX)
			m->reads[m->read_count++] =
				(struct read){ .cookie = e->cookie, .index = e->index };
		return;
	case CORE_OUTCOME:
		on_outcome(w, m, e);
		return;
	case CORE_ROLE:
		on_role(w, m, e);
		return;
	case CORE_LOAD:
		say(w, "%llu: asks its disk for %llu", (ull)m->id, (ull)e->first);
		m->load = *e;
		return;
	case CORE_INSTALL:
		say(w, "%llu: installs snapshot %llu/%llu", (ull)m->id, (ull)e->index,
		    (ull)e->epoch);
		m->install_index = e->index;
		return;
	case CORE_TRIM:
		say(w, "%llu: trims up to %llu", (ull)m->id, (ull)e->index);
		trim(m, e->index);
		return;
	}
}

/* Keep a deep copy of an effect until its record is durable. */
static void hold(struct world *w, struct member *m, const struct core_effect *e)
{
	struct core_effect *held;
	uint8_t *head;
	struct core_entry *entries;

	if (m->held_count == WORLD_HELD_MAX) {
		say_broken(w, " %llu: too many effects wait for the disk", (ull)m->id);
		return;
	}
	held = &m->held[m->held_count++];
	*held = *e;
	if (e->head_size > 0) {
		held->head = head = world_new(w, e->head_size);
		memcpy(head, e->head, e->head_size);
	}
	if (e->entry_count > 0) {
		held->entries = entries = world_new(w, e->entry_count * sizeof(entries[0]));
		memcpy(entries, e->entries, e->entry_count * sizeof(entries[0]));
	}
}

static void release_held(struct world *w, struct member *m)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < m->held_count; i++) {
		if (m->held[i].seq <= m->persisted_seq)
			act(w, m, &m->held[i]);
		else
			m->held[kept++] = m->held[i];
	}
	m->held_count = kept;
}

/* --- The host's obligations to the core */

static void apply(struct world *w, struct member *m)
{
	char text[256];

	while (m->state.index < m->commit && !w->is_broken) {
		uint64_t index = m->state.index + 1;
		const struct core_entry *entry = &m->log[index];

		if (entry->index != index || entry->blob == NULL) {
			say_broken(w, " %llu: is to apply %llu and has no such entry", (ull)m->id,
				   (ull)index);
			return;
		}
		say(w, "%llu: applies %s", (ull)m->id, entry_text(entry, text, sizeof(text)));
		if (w->decided[index] == NULL)
			w->decided[index] = entry->blob;
		if (w->decided[index]->size != entry->blob->size ||
		    memcmp(w->decided[index]->data, entry->blob->data, entry->blob->size) != 0)
			say_broken(w, " %llu: another member applied something else at %llu",
				   (ull)m->id, (ull)index);
		if (entry->kind == CORE_CONFIG)
			core_membership_apply(&m->state.membership, index, entry->blob);
		if (entry->kind == CORE_DATA)
			m->state.value = entry->blob;
		m->state.index = index;
		m->state.epoch = entry->epoch;
	}
}

static void answer_reads(struct world *w, struct member *m)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < m->read_count; i++) {
		const struct core_blob *value = m->state.value;

		if (m->reads[i].index > m->state.index)
			m->reads[kept++] = m->reads[i];
		else
			say(w, "%llu: read %llu sees %.*s", (ull)m->id, (ull)m->reads[i].cookie,
			    value == NULL ? 7 : (int)value->size,
			    value == NULL ? "nothing" : (const char *)value->data);
	}
	m->read_count = kept;
}

static struct core_event loaded(struct member *m, struct core_entry *entries)
{
	uint64_t first = m->load.first;
	uint32_t count = 0;

	while (count < m->load.count && count < CORE_BATCH_ENTRIES_MAX &&
	       first + count < WORLD_LOG_MAX && m->log[first + count].index == first + count &&
	       m->log[first + count].blob != NULL) {
		entries[count] = m->log[first + count];
		count++;
	}
	m->load.count = 0;
	return (struct core_event){
		.type = CORE_LOADED, .peer = m->load.peer, .entries = entries, .entry_count = count
	};
}

static struct core_event installed(struct world *w, struct member *m)
{
	assert(m->incoming.index == m->install_index);
	say(w, "%llu: has snapshot %llu/%llu in place", (ull)m->id, (ull)m->incoming.index,
	    (ull)m->incoming.epoch);
	m->snapshot = m->state = m->incoming;
	m->install_index = 0;
	if (m->commit < m->snapshot.index)
		m->commit = m->snapshot.index;
	return (struct core_event){ .type = CORE_SNAPSHOT,
				    .snapshot = CORE_SNAPSHOT_INSTALLED,
				    .index = m->snapshot.index,
				    .epoch = m->snapshot.epoch,
				    .membership = &m->snapshot.membership };
}

static struct core_event persisted(struct world *w, struct member *m, uint64_t count)
{
	while (m->durable_count < m->record_count) {
		uint64_t seq = m->records[m->durable_count].seq;

		if (seq > m->persisted_seq && count-- == 0)
			break;
		m->persisted_seq = seq;
		m->durable_count++;
	}
	release_held(w, m);
	return (struct core_event){ .type = CORE_PERSISTED, .seq = m->persisted_seq };
}

/* --- Steps */

static void step_once(struct world *w, struct member *m, struct core_event event)
{
	const char *why;

	do {
		event.now_ms = m->now_ms;
		w->ops->step(m->core, &event, &m->out);
		why = w->ops->check_invariants(m->core);
		if (why != NULL)
			say_broken(w, " %llu: %s", (ull)m->id, why);
		for (uint32_t i = 0; i < m->out.count; i++) {
			const struct core_effect *e = &m->out.effects[i];

			if (e->type != CORE_PERSIST && e->seq > m->persisted_seq)
				hold(w, m, e);
			else
				act(w, m, e);
		}
		event = (struct core_event){ .type = CORE_TIMEOUT };
	} while (m->out.more && !w->is_broken);
}

void member_step(struct world *w, struct member *m, struct core_event event)
{
	struct core_entry entries[CORE_BATCH_ENTRIES_MAX];

	while (!w->is_broken) {
		step_once(w, m, event);
		if (m->commit > m->state.index) {
			apply(w, m);
			event = (struct core_event){ .type = CORE_APPLIED,
						     .index = m->state.index };
		} else if (m->load.count > 0) {
			event = loaded(m, entries);
		} else if (!m->holds && m->durable_count < m->record_count) {
			event = persisted(w, m, UINT64_MAX);
		} else if (!m->holds && m->install_index != 0) {
			event = installed(w, m);
		} else {
			break;
		}
	}
	answer_reads(w, m);
}

void member_persist(struct world *w, struct member *m, uint64_t count)
{
	member_step(w, m, persisted(w, m, count == 0 ? UINT64_MAX : count));
}

void member_install(struct world *w, struct member *m)
{
	if (m->install_index != 0)
		member_step(w, m, installed(w, m));
}

void member_snapshot(struct world *w, struct member *m)
{
	m->snapshot = m->state;
	member_step(w, m,
		    (struct core_event){ .type = CORE_SNAPSHOT,
					 .snapshot = CORE_SNAPSHOT_TAKEN,
					 .index = m->snapshot.index,
					 .epoch = m->snapshot.epoch,
					 .membership = &m->snapshot.membership });
}

/* --- Crash and boot */

/* Rebuild m->log from the records on disk. */
static void read_disk(struct member *m)
{
	memset(m->log, 0, sizeof(m->log));
	for (uint32_t i = 0; i < m->record_count; i++) {
		const struct core_entry *entry = &m->records[i].entry;
		struct core_entry *held = &m->log[entry->index];

		/* If an earlier record has the same entry, keep its intact body. */
		if (m->records[i].type == CORE_RECORD_ENTRY &&
		    (held->index == 0 || held->epoch != entry->epoch || entry->blob != NULL))
			*held = *entry;
	}
}

void member_crash(struct world *w, struct member *m)
{
	m->is_up = m->is_leader = false;
	m->record_count = m->durable_count;
	m->install_index = m->incoming.index = 0;
	m->held_count = m->read_count = 0;
	m->load.count = 0;
	m->state = m->snapshot;
	read_disk(m);
	for (uint64_t other = 1; other <= WORLD_MEMBERS_MAX; other++)
		network_break(w, m->id, other);
}

static void replay(struct world *w, struct member *m, const struct core_record *record)
{
	w->ops->step(
		m->core,
		&(struct core_event){ .type = CORE_REPLAY, .now_ms = m->now_ms, .record = record },
		&m->out);
}

void member_start(struct world *w, struct member *m)
{
	struct core_config config = { .cluster = 1,
				      .self = m->id,
				      .seed = m->id * 1000 + ++m->boots,
				      .members = w->members,
				      .election_ms = WORLD_ELECTION_MS,
				      .heartbeat_ms = WORLD_HEARTBEAT_MS,
				      .window = WORLD_WINDOW,
				      .pending_max = WORLD_WINDOW / 4,
				      .inflight_max = 8,
				      .batch_bytes = WORLD_BATCH_BYTES,
				      .quorum_elect = w->quorum_elect,
				      .quorum_commit = w->quorum_commit };
	const char *why;

	m->is_up = true;
	m->persisted_seq = 0;
	read_disk(m);
	m->state = m->snapshot;
	if (m->snapshot.index == 0)
		m->state.membership = core_membership_of(&w->members);
	m->commit = m->state.index;
	m->core = world_new(w, w->ops->size(&config));
	w->ops->init(m->core, &config);
	if (m->snapshot.index != 0)
		replay(w, m,
		       &(struct core_record){ .type = CORE_RECORD_BASE,
					      .index = m->snapshot.index,
					      .epoch = m->snapshot.epoch,
					      .membership = m->snapshot.membership });
	for (uint32_t i = 0; i < m->record_count; i++)
		replay(w, m,
		       &(struct core_record){ .type = m->records[i].type,
					      .state = m->records[i].state,
					      .state_size = m->records[i].state_size,
					      .entry = m->records[i].entry });
	why = w->ops->check_invariants(m->core);
	if (why != NULL) {
		say_broken(w, " %llu: %s", (ull)m->id, why);
		return;
	}
	member_step(w, m, (struct core_event){ .type = CORE_START });
	network_connect(w);
}
