/*
 * Tracks the write-ahead log records that a consensus core has asked its host to store, but that
 * are not yet durable. The queue holds each record's sequence number (seq) and the index of its
 * last entry, from which the core learns how much of its log is durable. A zeroed struct records is
 * an empty queue.
 *
 * If the queue is full, a new record is tracked together with the previous record, and both count
 * as durable when the new record is. The core cannot delay the write instead, because it must pass
 * a payload to CORE_PERSIST in the same step in which it received that payload.
 */
#ifndef CORE_CONSENSUS_RECORDS_H
#define CORE_CONSENSUS_RECORDS_H

#include <stdint.h>

enum {
	RECORDS_MAX = 64
};

struct records {
	uint32_t head, count;
	struct {
		uint64_t seq, last;
	} all[RECORDS_MAX];
};

/*
 * Add a record, whose seq must be nonzero and higher than all earlier ones. last is its last log
 * index, or 0 if it has no entries.
 */
void records_add(struct records *r, uint64_t seq, uint64_t last);

/* Remove the records up to seq, and return the highest log index in them, or 0. */
uint64_t records_persisted(struct records *r, uint64_t seq);

/* Disregard indexes after last in all queued records, because the log was truncated. */
void records_truncate(struct records *r, uint64_t last);

#endif
