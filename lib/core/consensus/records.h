/*
 * Tracks the records that are not yet durable: the seq of each, and the last log index it contains.
 * A zeroed struct records is an empty queue.
 *
 * If the queue is full, a new record is merged with the previous one, and both count as durable
 * when the later one is. Delaying the record is not an option, because a payload must be passed to
 * CORE_PERSIST in the step that supplied it.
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
