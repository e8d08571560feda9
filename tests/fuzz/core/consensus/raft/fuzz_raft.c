/*
 * Fuzzes the Raft core with arbitrary messages (see stranger.h).
 */
#include "core/consensus/raft/raft.h"
#include "fuzz/stranger.h"

static bool admit(void *core, uint8_t *head, struct core_event *event)
{
	struct raft_message m;

	(void)core;
	if (!raft_decode(head, event->head_size, &m))
		return false;
	m.cluster = STRANGER_CLUSTER;
	event->peer = m.from = stranger_peer(m.from);
	event->blob_count = m.count;
	for (uint32_t i = 0; i < m.count; i++)
		m.sizes[i] = stranger_body.size;
	event->head_size = (uint32_t)raft_encode(&m, head, STRANGER_HEAD_BYTES);
	return true;
}

static void check(const struct core_effect *sent)
{
	struct raft_message m;

	assert(raft_decode(sent->head, sent->head_size, &m));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct stranger stranger = { &raft_ops, admit, check };

	stranger_speaks(&stranger, data, size);
	return 0;
}
