/*
 * Records on their way to disk: the number of each, and the last entry that it carries. When too
 * many are under way, the last two count as one that is durable when both are: a payload must be
 * named in the step that brings it, so no record may wait.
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

/* `last` is 0 for a record without entries. */
void records_add(struct records *r, uint64_t seq, uint64_t last);

/* All records up to seq are on disk: the highest entry among them, or 0. */
uint64_t records_persisted(struct records *r, uint64_t seq);

/* The log ends at `last` now: what records carry behind it does not count any more. */
void records_truncate(struct records *r, uint64_t last);

#endif
