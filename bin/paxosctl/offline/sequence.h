/*
 * The sequences of `dcount next` in a store that is restored: keys below holdfast/count/ whose
 * value is the last number that was given out, the word "next" and a mark.
 */
#ifndef PAXOSCTL_OFFLINE_SEQUENCE_H
#define PAXOSCTL_OFFLINE_SEQUENCE_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "core/kv/kv.h"

/* Adds `by` to each, and counts them. -ERANGE where one would have no numbers left. */
int sequences_raise(struct kv *kv, uint64_t by, size_t *count_out, struct err *err)
	__attribute__((warn_unused_result));

#endif
