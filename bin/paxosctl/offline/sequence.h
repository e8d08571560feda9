/*
 * Advances the sequences of `dcount next` in a store that is being restored from a backup, so that
 * they skip numbers that may have been issued since the backup.
 *
 * A sequence is a key under holdfast/count/. Its value consists of the last number issued, the word
 * "next", and a marker that this module leaves unchanged.
 */
#ifndef PAXOSCTL_OFFLINE_SEQUENCE_H
#define PAXOSCTL_OFFLINE_SEQUENCE_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "core/kv/kv.h"

/*
 * Add `by`, which is at most INT64_MAX, to every sequence. Return 0, -ERANGE if a sequence would
 * exceed INT64_MAX, or -EIO if the store refuses a read. After an error, the earlier sequences stay
 * advanced.
 */
[[nodiscard]] int sequences_raise(struct kv *kv, uint64_t by, struct err *err);

#endif
