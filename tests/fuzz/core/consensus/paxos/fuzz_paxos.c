/*
 * Fuzzes the Multi-Paxos core with arbitrary messages (see stranger.h).
 */
#include "core/consensus/paxos/paxos.h"
#include "fuzz/stranger.h"

static bool admit(void *core, uint8_t *head, struct core_event *event)
{
	struct core_entry entries[CORE_BATCH_ENTRIES_MAX];
	struct paxos_message m;

	(void)core;
	if (!paxos_decode(head, event->head_size, &m, entries))
		return false;
	m.cluster = STRANGER_CLUSTER;
	event->peer = m.from = stranger_peer(m.from);
	event->blob_count = m.count;
	event->head_size = (uint32_t)paxos_encode(&m, entries, head, STRANGER_HEAD_BYTES);
	return true;
}

static void check(const struct core_effect *sent)
{
	struct core_entry entries[CORE_BATCH_ENTRIES_MAX];
	struct paxos_message m;

	assert(paxos_decode(sent->head, sent->head_size, &m, entries));
	assert(m.count == sent->entry_count);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct stranger stranger = { &paxos_ops, admit, check };

	stranger_speaks(&stranger, data, size);
	return 0;
}
