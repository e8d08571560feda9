/*
 * A queue with which a consensus core (core.h) tracks how much of its log is on disk.
 *
 * The core asks its host, the code that performs its I/O, to write log entries as write-ahead log
 * records. The host later reports the sequence number (seq) up to which the records are durable.
 * For each record that is not yet durable, the queue holds its seq and the log index of its last
 * entry, and so translates the reported seq into a log index. A zeroed struct records is an empty
 * queue.
 *
 * If the queue is full, a new record shares the last element with the previous record, which then
 * counts as durable only when the new record does. The core cannot postpone the write until the
 * queue has room: the payload of an entry is valid only during the step in which the core receives
 * it, unless the core asks the host to store it (CORE_PERSIST) in that step.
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
