/*
 * Encodes and decodes the headers of Zab messages.
 *
 * All message types share one layout. The unused fields cost little, because a header is small
 * compared with the payloads that follow it, and a single decoder is easier to get right.
 */
#include "core/consensus/zab/zab.h"

#include "base/assert.h"
#include "codec/wire.h"

#include "base/banned.h"

enum {
	FLAG_LEADING = 1,
	FLAG_NEW = 2,
	FLAG_END = 4,
	FLAGS_KNOWN = 7
};

static bool has_entries(enum zab_type type)
{
	assert(type >= ZAB_VOTE);
	assert(type < ZAB_TYPES);
	return type == ZAB_DIFF || type == ZAB_NEWLEADER || type == ZAB_PROPOSE;
}

size_t zab_encode(const struct zab_head *h, const struct core_entry *entries, uint32_t count,
		  uint8_t *head, size_t cap)
{
	struct wire_writer w = wire_writer(head, cap);
	int r;

	assert(count <= CORE_BATCH_ENTRIES_MAX);
	assert((count > 0) == has_entries(h->type));
	wire_put_u8(&w, (uint8_t)h->type);
	wire_put_u8(&w, (uint8_t)((h->is_leading ? FLAG_LEADING : 0) | (h->is_new ? FLAG_NEW : 0) |
				  (h->is_end ? FLAG_END : 0)));
	wire_put_u64(&w, h->cluster);
	wire_put_u64(&w, h->from);
	wire_put_u32(&w, (uint32_t)h->promised);
	wire_put_u64(&w, h->sync);
	wire_put_u64(&w, h->index);
	wire_put_u32(&w, (uint32_t)h->epoch);
	wire_put_u64(&w, h->id);
	wire_put_u64(&w, h->round);
	wire_put_u64(&w, h->commit);
	wire_put_u16(&w, (uint16_t)count);
	for (uint32_t i = 0; i < count; i++) {
		assert(entries[i].index == h->index + 1 + i);
		wire_put_u32(&w, (uint32_t)entries[i].epoch);
		wire_put_u8(&w, (uint8_t)entries[i].kind);
		wire_put_u32(&w, entries[i].blob->size);
	}
	r = wire_end(&w);
	assert(r == 0);
	assert(w.used <= cap);
	return w.used;
}

/* Decode the epochs, kinds and sizes of the entries of m. Return false if one is invalid. */
static bool read_entries(struct wire *w, struct zab_message *m)
{
	uint64_t lowest_epoch = 1;

	assert(m->count <= CORE_BATCH_ENTRIES_MAX);
	assert(m->head.index <= UINT64_MAX / 2);
	for (uint32_t i = 0; i < m->count; i++) {
		struct core_entry *e = &m->entries[i];

		*e = (struct core_entry){ .index = m->head.index + 1 + i, .epoch = wire_u32(w) };
		e->kind = (enum core_kind)wire_u8(w);
		m->sizes[i] = wire_u32(w);
		if (e->kind < CORE_DATA || e->kind > CORE_CONFIG)
			return false;
		/* Epochs start at 1, never decrease, and never exceed the sender's epoch. */
		if (e->epoch < lowest_epoch || e->epoch > m->head.promised)
			return false;
		lowest_epoch = e->epoch;
	}
	return true;
}

bool zab_decode(const uint8_t *head, size_t size, struct zab_message *out)
{
	struct wire w = wire_reader(span_of(head, size));
	struct zab_head *h = &out->head;
	uint8_t flags;

	assert(out != NULL);
	h->type = (enum zab_type)wire_u8(&w);
	flags = wire_u8(&w);
	h->is_leading = (flags & FLAG_LEADING) != 0;
	h->is_new = (flags & FLAG_NEW) != 0;
	h->is_end = (flags & FLAG_END) != 0;
	h->cluster = wire_u64(&w);
	h->from = wire_u64(&w);
	h->promised = wire_u32(&w);
	h->sync = wire_u64(&w);
	h->index = wire_u64(&w);
	h->epoch = wire_u32(&w);
	h->id = wire_u64(&w);
	h->round = wire_u64(&w);
	h->commit = wire_u64(&w);
	out->count = wire_u16(&w);
	if (wire_error(&w) < 0 || h->type < ZAB_VOTE || h->type >= ZAB_TYPES)
		return false;
	if ((flags & ~FLAGS_KNOWN) != 0 || out->count > CORE_BATCH_ENTRIES_MAX)
		return false;
	if ((out->count > 0) != has_entries(h->type))
		return false; /* it lacks entries, or its type cannot have any */
	if (h->index > UINT64_MAX / 2 || h->round > UINT64_MAX / 2)
		return false; /* adding to these numbers could overflow */
	return read_entries(&w, out) && wire_done(&w) == 0;
}
