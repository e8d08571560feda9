/*
 * Harness that feeds arbitrary messages to a consensus core. The core must preserve its invariants
 * and send only well-formed messages.
 *
 * The input is a sequence of messages, each preceded by a length byte. Their headers are patched so
 * that the core accepts them. A length of 0 advances the clock and completes pending disk writes.
 *
 *	static const struct stranger stranger = { &raft_ops, admit, check };
 *	stranger_speaks(&stranger, data, size);
 */
#ifndef FUZZ_STRANGER_H
#define FUZZ_STRANGER_H

#include <string.h>

#include "base/assert.h"
#include "core/consensus/core.h"
#include "fuzz/fuzz.h"

enum {
	STRANGER_CLUSTER = 7,
	STRANGER_HEAD_BYTES = 1024,
	STRANGER_TEXT_BYTES = 64
};

static const struct core_blob stranger_body = { .data = (const uint8_t *)"0123456789abcdef",
						.size = 16 };

struct stranger {
	const struct core_ops *ops;
	/*
	 * Rewrite head in place as a message from a cluster member, and set the event's peer,
	 * head_size and blob_count. Return false if head cannot be decoded.
	 */
	bool (*admit)(void *core, uint8_t *head, struct core_event *event);
	/* Assert that a message sent by the core is well formed. */
	void (*check)(const struct core_effect *sent);
};

struct stranger_host {
	const struct stranger *stranger;
	void *core;
	uint64_t now_ms, seq;
	struct core_out out;
};

/* Map any number to member 2 or 3, the members that the fuzzer impersonates. */
static inline uint64_t stranger_peer(uint64_t any)
{
	return 2 + any % 2;
}

static inline void stranger_check(struct stranger_host *h, const struct core_effect *e)
{
	char text[STRANGER_TEXT_BYTES];

	if (e->type == CORE_PERSIST) {
		assert(e->seq == h->seq + 1);
		h->seq = e->seq;
	}
	if (e->type != CORE_SEND)
		return;
	h->stranger->check(e);
	assert(h->stranger->ops->describe(e->head, e->head_size, text, sizeof(text)) <
	       sizeof(text));
}

static inline void stranger_step(struct stranger_host *h, struct core_event event)
{
	do {
		event.now_ms = ++h->now_ms;
		h->stranger->ops->step(h->core, &event, &h->out);
		assert(h->stranger->ops->check_invariants(h->core) == NULL);
		for (uint32_t i = 0; i < h->out.count; i++)
			stranger_check(h, &h->out.effects[i]);
		event = (struct core_event){ .type = CORE_TIMEOUT };
	} while (h->out.more);
}

static inline void stranger_says(struct stranger_host *h, const uint8_t *data, size_t size)
{
	const struct core_blob *blobs[CORE_BATCH_ENTRIES_MAX];
	uint8_t head[STRANGER_HEAD_BYTES] = { 0 };
	struct core_event event = { .type = CORE_RECV,
				    .session = 1,
				    .head = head,
				    .head_size = (uint32_t)size,
				    .blobs = blobs };

	for (unsigned i = 0; i < CORE_BATCH_ENTRIES_MAX; i++)
		blobs[i] = &stranger_body;
	memcpy(head, data, size);
	if (h->stranger->admit(h->core, head, &event))
		stranger_step(h, event);
}

static inline void stranger_speaks(const struct stranger *stranger, const uint8_t *data,
				   size_t size)
{
	static const struct core_config config = {
		.cluster = STRANGER_CLUSTER,
		.self = 1,
		.seed = 1,
		.members = { .count = 3,
			     .all = { { 1, CORE_VOTER }, { 2, CORE_VOTER }, { 3, CORE_VOTER } } },
		.election_ms = 100,
		.heartbeat_ms = 20,
		.window = 256,
		.pending_max = 64,
		.inflight_max = 8,
		.batch_bytes = 4096
	};
	static struct stranger_host h;

	h = (struct stranger_host){ .stranger = stranger };
	h.core = calloc(1, stranger->ops->size(&config));
	stranger->ops->init(h.core, &config);
	stranger_step(&h, (struct core_event){ .type = CORE_START });
	for (uint64_t peer = 2; peer <= 3; peer++)
		stranger_step(
			&h, (struct core_event){
				    .type = CORE_LINK, .peer = peer, .session = 1, .is_up = true });
	while (size > 1) {
		size_t length = data[0] < size - 1 ? data[0] : size - 1;

		if (length == 0) {
			h.now_ms += 150;
			stranger_step(&h, (struct core_event){ .type = CORE_TIMEOUT });
			stranger_step(&h,
				      (struct core_event){ .type = CORE_PERSISTED, .seq = h.seq });
		}
		stranger_says(&h, data + 1, length);
		data += 1 + length;
		size -= 1 + length;
	}
	free(h.core);
}

#endif
