/*
 * Fuzzes the Zab core with arbitrary messages (see stranger.h).
 */
#include "core/consensus/zab/zab.h"
#include "fuzz/stranger.h"

/* Fill in the fields that the fuzzer could not guess, such as the sender and the sync ID. */
static bool admit(void *core, uint8_t *head, struct core_event *event)
{
	struct zab *z = core;
	struct zab_message m;
	struct zab_head *h = &m.head;

	if (!zab_decode(head, event->head_size, &m))
		return false;
	h->cluster = STRANGER_CLUSTER;
	event->peer = h->from = stranger_peer(h->from);
	event->blob_count = m.count;
	if (h->sync == 0)
		h->sync = z->leader == h->from ? z->sync : zab_peer(z, h->from)->sync;
	if (h->promised == 0)
		h->promised = z->promised;
	for (uint32_t i = 0; i < m.count; i++)
		m.entries[i].blob = &stranger_body;
	event->head_size = (uint32_t)zab_encode(h, m.entries, m.count, head, STRANGER_HEAD_BYTES);
	return true;
}

static void check(const struct core_effect *sent)
{
	struct zab_message m;

	assert(zab_decode(sent->head, sent->head_size, &m));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct stranger stranger = { &zab_ops, admit, check };

	stranger_speaks(&stranger, data, size);
	return 0;
}
