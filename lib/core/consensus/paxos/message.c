/*
 * Encodes and decodes the headers of Paxos messages.
 *
 * All message types share one layout. The unused fields cost little, because a header is small
 * compared with the payloads that follow it, and a single decoder is easier to get right. For each
 * log entry, the header holds the entry's kind, and in a PROMISE also the ballot under which the
 * entry was accepted.
 */
#include "core/consensus/paxos/paxos.h"

#include "base/assert.h"
#include "codec/wire.h"

#include "base/banned.h"

enum {
	FLAG_LAST = 1,
	FLAG_FORCED = 2,
	FLAG_STUCK = 4,
	FLAGS_KNOWN = 7
};

size_t paxos_encode(const struct paxos_message *m, const struct core_entry *entries, uint8_t *head,
		    size_t cap)
{
	struct wire_writer w = wire_writer(head, cap);
	int r;

	assert(m->type <= PAXOS_TAKE_OVER);
	assert(m->type >= PAXOS_ASK);
	assert(m->count <= CORE_BATCH_ENTRIES_MAX);
	wire_put_u8(&w, (uint8_t)m->type);
	wire_put_u8(&w, (uint8_t)((m->is_last ? FLAG_LAST : 0) | (m->is_forced ? FLAG_FORCED : 0) |
				  (m->is_stuck ? FLAG_STUCK : 0)));
	wire_put_u64(&w, m->cluster);
	wire_put_u64(&w, m->from);
	wire_put_u64(&w, m->ballot);
	wire_put_u64(&w, m->chosen);
	wire_put_u64(&w, m->first);
	wire_put_u64(&w, m->last);
	wire_put_u64(&w, m->round);
	wire_put_u64(&w, m->number);
	wire_put_u16(&w, (uint16_t)m->count);
	for (uint32_t i = 0; i < m->count; i++) {
		assert(entries[i].index == m->first + i);
		wire_put_u8(&w, (uint8_t)entries[i].kind);
		if (m->type == PAXOS_PROMISE)
			wire_put_u64(&w, entries[i].epoch);
	}
	r = wire_end(&w);
	assert(r == 0);
	return w.used;
}

/* Decode the kinds and ballots of the entries of m. Return false if one is invalid. */
static bool read_entries(struct wire *w, const struct paxos_message *m, struct core_entry *entries)
{
	bool is_promise = m->type == PAXOS_PROMISE;

	assert(m->count == 0 || m->first > 0);
	assert(m->count <= CORE_BATCH_ENTRIES_MAX);
	for (uint32_t i = 0; i < m->count; i++) {
		struct core_entry *e = &entries[i];

		*e = (struct core_entry){ .index = m->first + i, .epoch = m->ballot };
		e->kind = (enum core_kind)wire_u8(w);
		if (is_promise)
			e->epoch = wire_u64(w);
		/*
		 * The valid kinds range from CORE_DATA to CORE_CONFIG. A PROMISE may also use
		 * PAXOS_LOST, which is just below that range, for a corrupt entry.
		 */
		if (e->kind < (is_promise ? PAXOS_LOST : CORE_DATA) || e->kind > CORE_CONFIG)
			return false;
		if (e->epoch > m->ballot || e->epoch == 0)
			return false; /* the sender cannot have accepted it under that ballot */
	}
	return true;
}

bool paxos_decode(const uint8_t *head, size_t size, struct paxos_message *out,
		  struct core_entry entries[CORE_BATCH_ENTRIES_MAX])
{
	struct wire w = wire_reader(span_of(head, size));
	struct paxos_message *m = out;
	uint8_t flags;

	assert(out != NULL);
	m->type = (enum paxos_type)wire_u8(&w);
	flags = wire_u8(&w);
	m->is_last = (flags & FLAG_LAST) != 0;
	m->is_forced = (flags & FLAG_FORCED) != 0;
	m->is_stuck = (flags & FLAG_STUCK) != 0;
	m->cluster = wire_u64(&w);
	m->from = wire_u64(&w);
	m->ballot = wire_u64(&w);
	m->chosen = wire_u64(&w);
	m->first = wire_u64(&w);
	m->last = wire_u64(&w);
	m->round = wire_u64(&w);
	m->number = wire_u64(&w);
	m->count = wire_u16(&w);
	if (wire_error(&w) < 0 || m->type < PAXOS_ASK || m->type > PAXOS_TAKE_OVER)
		return false;
	if ((flags & ~FLAGS_KNOWN) != 0 || m->count > CORE_BATCH_ENTRIES_MAX)
		return false;
	if (m->count > 0 && m->type != PAXOS_PROMISE && m->type != PAXOS_ACCEPT)
		return false; /* no other type carries entries */
	/* Reject very large values, so that adding two of them cannot overflow. */
	if (m->ballot > UINT64_MAX / 2 || m->chosen > UINT64_MAX / 2 || m->first > UINT64_MAX / 2 ||
	    m->last > UINT64_MAX / 2)
		return false;
	if (m->count > 0 && m->first == 0)
		return false; /* slots are numbered from 1 */
	return read_entries(&w, m, entries) && wire_done(&w) == 0;
}
