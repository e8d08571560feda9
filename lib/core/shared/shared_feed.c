/*
 * Sends the changes of the table that hbmon monitors share to one other monitor, in acknowledged
 * batches, and reassembles the fragmented records that arrive.
 *
 * The table numbers its changes. A batch stores only a range of these numbers, and is encoded from
 * the table each time it is sent. If an entry changes again before a retransmission, it gets a new
 * number and moves to a later batch. A batch can therefore only shrink.
 */
#include "core/shared/shared_feed.h"

#include <string.h>

#include "base/assert.h"

#include "base/banned.h"

enum {
	REORDER_MS = 10 /* a response to a request sent this much later proves a loss */
};

static_assert(SHARED_RECORD_BYTES <= 8 * SHARED_BODY_BYTES, "each fragment has a bit");

void shared_feed_restart(struct shared_feed *f, uint64_t session)
{
	/* IDs continue, so that a receipt for an old batch cannot match a new one. */
	*f = (struct shared_feed){ .session = session, .last_id = f->last_id };
}

/*
 * Encode as many of the changes after number b->after as fit a batch, up to number `limit`. Set
 * b->last to the last number that the batch covers, and return the encoded records.
 */
static struct span encode_batch(const struct shared_feed *f, const struct shared_table *t,
				struct shared_batch *b, uint64_t limit,
				uint8_t room[static SHARED_RECORD_BYTES])
{
	struct wire_writer w = wire_writer(room, SHARED_RECORD_BYTES);

	b->last = limit;
	b->record_count = 0;
	for (const struct shared_item *item = shared_table_after(t, b->after);
	     item != NULL && item->number <= limit; item = shared_table_after(t, item->number)) {
		if (item->source == f->session)
			continue; /* the receiver has sent this version itself */
		/* Stop when a datagram is full. A first record may be larger, and is fragmented. */
		if (w.used > 0 && w.used + shared_record_size(&item->record) > SHARED_BODY_BYTES) {
			b->last = item->number - 1;
			break;
		}
		shared_record_write(&item->record, &w);
		b->record_count++;
	}
	assert(wire_end(&w) == 0);
	b->datagram_count = (uint32_t)((w.used + SHARED_BODY_BYTES - 1) / SHARED_BODY_BYTES);
	b->is_received = w.used == 0; /* an empty batch is not sent, and needs no receipt */
	return span_of(room, w.used);
}

/* Send an encoded batch as one message, or as several fragments if it is too large. */
static void send_batch(const struct shared_batch *b, struct span bytes, shared_feed_send_fn *send,
		       void *arg)
{
	for (uint32_t i = 0; i < b->datagram_count; i++) {
		struct shared_message m = {
			.type = b->datagram_count == 1 ? SHARED_MESSAGE_RECORDS
						       : SHARED_MESSAGE_FRAGMENT,
			.batch = b->id,
			.total = (uint16_t)bytes.len,
			.index = (uint8_t)i,
			.body = span_from(bytes, (size_t)i * SHARED_BODY_BYTES)
		};

		if (m.body.len > SHARED_BODY_BYTES)
			m.body.len = SHARED_BODY_BYTES;
		send(arg, &m);
	}
}

/* Remove the received batches from the start of the window. */
static void drop_received(struct shared_feed *f)
{
	size_t done = 0;

	for (; done < f->count && f->batches[done].is_received; done++) {
		f->received = f->batches[done].last;
		if (f->batches[done].complete_ms > f->complete_ms)
			f->complete_ms = f->batches[done].complete_ms;
	}
	f->count -= done;
	memmove(f->batches, f->batches + done, f->count * sizeof(f->batches[0]));
}

/* Send the lost batches again, and return the number of datagrams in flight. */
static size_t resend(struct shared_feed *f, const struct shared_table *t, uint64_t now_ms,
		     shared_feed_send_fn *send, void *arg)
{
	uint8_t room[SHARED_RECORD_BYTES];
	size_t in_flight = 0;
	bool has_shrunk = false;

	for (size_t i = 0; i < f->count; i++) {
		struct shared_batch *batch = &f->batches[i];
		uint32_t old_record_count = batch->record_count;

		if (batch->is_lost && !batch->is_received) {
			send_batch(batch, encode_batch(f, t, batch, batch->last, room), send, arg);
			batch->is_lost = false;
			batch->sent_ms = now_ms;
			has_shrunk = has_shrunk || batch->record_count < old_record_count;
		}
		/*
		 * Normally, the receipt for a batch proves that the receiver has the whole table as
		 * of complete_ms. If a batch has shrunk, one of its entries has moved to a later
		 * batch, so that no longer holds for this batch or those that follow.
		 */
		if (has_shrunk)
			batch->complete_ms = 0;
		in_flight += batch->is_received ? 0 : batch->datagram_count;
	}
	return in_flight;
}

void shared_feed_send(struct shared_feed *f, const struct shared_table *t, uint64_t now_ms,
		      shared_feed_send_fn *send, void *arg)
{
	size_t in_flight = resend(f, t, now_ms, send, arg);
	uint8_t room[SHARED_RECORD_BYTES];

	drop_received(f);
	while (f->sent < t->last_number && f->count < SHARED_FEED_WINDOW &&
	       in_flight < SHARED_FEED_WINDOW) {
		struct shared_batch *b = &f->batches[f->count++];

		*b = (struct shared_batch){ .id = ++f->last_id,
					    .after = f->sent,
					    .sent_ms = now_ms };
		send_batch(b, encode_batch(f, t, b, t->last_number, room), send, arg);
		/* Its receipt will prove that the receiver has the whole table as of now. */
		if (b->last == t->last_number)
			b->complete_ms = now_ms;
		f->sent = b->last;
		in_flight += b->datagram_count;
	}
	drop_received(f); /* an empty batch counts as received at once */
}

void shared_feed_answer(struct shared_feed *f, const struct shared_message *m)
{
	for (size_t i = 0; i < f->count; i++) {
		struct shared_batch *b = &f->batches[i];

		if (m->type == SHARED_MESSAGE_RECEIPT && b->id == m->batch)
			b->is_received = true;
		else if (b->sent_ms + REORDER_MS <= m->sent_ms)
			b->is_lost = true; /* a request that was sent later has been answered */
	}
	drop_received(f);
}

void shared_feed_touch(struct shared_feed *f, const struct shared_table *t, uint64_t now_ms)
{
	if (f->session != 0 && f->received == t->last_number)
		f->complete_ms = now_ms;
}

struct span shared_assembler_add(struct shared_assembler *a, const struct shared_message *m)
{
	unsigned fragment_count = ((unsigned)m->total + SHARED_BODY_BYTES - 1) / SHARED_BODY_BYTES;
	struct shared_assembly *slot = NULL;

	/* Find the record that the fragment belongs to, or else a free slot, or else evict one. */
	for (size_t i = 0; i < SHARED_ASSEMBLIES && slot == NULL; i++)
		if (a->all[i].session == m->session && a->all[i].batch == m->batch &&
		    a->all[i].link == m->link && a->all[i].total == m->total)
			slot = &a->all[i];
	for (size_t i = 0; i < SHARED_ASSEMBLIES && slot == NULL; i++)
		if (a->all[i].present == 0)
			slot = &a->all[i];
	if (slot == NULL) {
		slot = &a->all[a->next++ % SHARED_ASSEMBLIES];
		slot->present = 0;
	}
	slot->session = m->session;
	slot->batch = m->batch;
	slot->link = m->link;
	slot->total = m->total;
	slot->present |= (uint8_t)(1U << m->index); /* a bit for each fragment that has arrived */
	memcpy(slot->bytes + (size_t)m->index * SHARED_BODY_BYTES, m->body.data, m->body.len);
	if (slot->present != (1U << fragment_count) - 1)
		return span_of(NULL, 0);
	slot->present = 0; /* the record is complete, so the slot is free again */
	return span_of(slot->bytes, slot->total);
}
