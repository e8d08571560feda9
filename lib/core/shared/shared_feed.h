/*
 * Delivers the changes of the table that hbmon monitors share to one other monitor, reliably, over
 * datagrams.
 *
 * Changes are sent in batches. A batch is one datagram of small records, or the fragments of one
 * large record. The other monitor merges batches in any order, and acknowledges each with a
 * receipt.
 *
 * There is no retransmission timer. A batch counts as lost, and is sent again, once the other
 * monitor has answered a request that was sent after it (as in RACK, RFC 8985). A monitor that is
 * stalled or dead therefore gets no retransmissions.
 *
 * Times are monotonic, in milliseconds.
 */
#ifndef CORE_SHARED_SHARED_FEED_H
#define CORE_SHARED_SHARED_FEED_H

#include "core/shared/shared_message.h"

enum {
	SHARED_FEED_WINDOW = 32, /* datagrams in flight; they fit a default socket buffer */
	SHARED_ASSEMBLIES = 16
};

/* The changes with numbers above `after`, up to `last`. */
struct shared_batch {
	uint64_t id, after, last;
	uint64_t sent_ms;
	uint64_t complete_ms; /* a time at which `last` was the table's latest change, or 0 */
	uint32_t record_count, datagram_count;
	bool is_received, is_lost;
};

/* A zeroed struct is a feed without a receiver. */
struct shared_feed {
	uint64_t session; /* of the receiver */
	uint64_t received; /* the receiver has all changes up to this number */
	uint64_t complete_ms; /* the receiver has all that the table held at this time; 0: never */
	size_t count; /* batches in flight */
	uint64_t sent, last_id; /* private */
	struct shared_batch batches[SHARED_FEED_WINDOW]; /* private: oldest first */
};

/* Start again from the first change, for a receiver with this session. */
void shared_feed_restart(struct shared_feed *f, uint64_t session);

/* Send a message, after filling in its link, session and sent_ms. */
typedef void shared_feed_send_fn(void *arg, struct shared_message *m);

/* Send the lost batches, and as many new ones as the window allows. */
void shared_feed_send(struct shared_feed *f, const struct shared_table *t, uint64_t now_ms,
		      shared_feed_send_fn *send, void *arg);

/* Process a receipt or a status from the feed's receiver. */
void shared_feed_answer(struct shared_feed *f, const struct shared_message *m);

/* Update complete_ms if the receiver has every change. Call this before the table changes. */
void shared_feed_touch(struct shared_feed *f, const struct shared_table *t, uint64_t now_ms);

/* The large records that are being received. A zeroed struct is empty. All fields are private. */
struct shared_assembler {
	struct shared_assembly {
		uint64_t session, batch;
		uint16_t total;
		uint8_t link, present; /* present has a bit for each fragment */
		char bytes[SHARED_RECORD_BYTES];
	} all[SHARED_ASSEMBLIES];
	size_t next;
};

/*
 * Add a fragment. If that completes its record, return the encoded record, which is valid until the
 * next call. Otherwise return an empty span. A new record may displace an incomplete one.
 */
struct span shared_assembler_add(struct shared_assembler *a, const struct shared_message *m);

#endif
