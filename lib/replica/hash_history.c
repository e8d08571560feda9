/*
 * Remembers the hash that a member's store had after each recent log entry, so that members can
 * compare their stores. The hashes are kept in a ring buffer, indexed by the log index modulo the
 * size of the buffer.
 */
#include "replica/hash_history.h"

#include "base/knob.h"

#include "base/banned.h"

static size_t slot_of(uint64_t index)
{
	return index % KNOB(REPLICA_HASH_HISTORY_ENTRIES);
}

void replica_hash_history_add(struct replica_hash_history *history, uint64_t index, uint64_t hash)
{
	history->slots[slot_of(index)].index = index;
	history->slots[slot_of(index)].hash = hash;
}

bool replica_hash_history_find(const struct replica_hash_history *history, uint64_t index,
			       uint64_t *hash_out)
{
	if (index == 0 || history->slots[slot_of(index)].index != index)
		return false;
	*hash_out = history->slots[slot_of(index)].hash;
	return true;
}
