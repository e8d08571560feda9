/*
 * Tracks the write-ahead log records that a consensus core has issued but that are not yet durable.
 * They are kept in a ring buffer, in ascending order of sequence number.
 */
#include "core/consensus/records.h"

#include "base/assert.h"

#include "base/banned.h"

void records_add(struct records *r, uint64_t seq, uint64_t last)
{
	uint32_t at;

	assert(seq > 0);
	assert(r->count <= RECORDS_MAX);
	assert(r->count == 0 || r->all[(r->head + r->count - 1) % RECORDS_MAX].seq < seq);
	/* If the queue is full, merge this record into the last element. */
	if (r->count < RECORDS_MAX)
		r->all[(r->head + r->count++) % RECORDS_MAX].last = 0;
	at = (r->head + r->count - 1) % RECORDS_MAX;
	r->all[at].seq = seq;
	if (r->all[at].last < last)
		r->all[at].last = last;
}

uint64_t records_persisted(struct records *r, uint64_t seq)
{
	uint64_t last = 0;

	assert(r->head < RECORDS_MAX);
	while (r->count > 0 && r->all[r->head].seq <= seq) {
		if (last < r->all[r->head].last)
			last = r->all[r->head].last;
		r->head = (r->head + 1) % RECORDS_MAX;
		r->count--;
	}
	assert(r->count == 0 || r->all[r->head].seq > seq);
	return last;
}

void records_truncate(struct records *r, uint64_t last)
{
	assert(r->head < RECORDS_MAX);
	assert(r->count <= RECORDS_MAX);
	for (uint32_t i = 0; i < r->count; i++)
		if (r->all[(r->head + i) % RECORDS_MAX].last > last)
			r->all[(r->head + i) % RECORDS_MAX].last = last;
}
