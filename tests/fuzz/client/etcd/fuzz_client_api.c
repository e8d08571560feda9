/*
 * Fuzzes the client's decoding of server responses. The first byte selects the response type, and
 * the rest is JSON. No decoded item may be larger than the response, and an error always has a
 * text.
 */
#include "base/assert.h"
#include "client/etcd/etcd.h"
#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const ProtobufCMessageDescriptor *const types[] = {
		&api__range_response__descriptor, &api__put_response__descriptor,
		&api__delete_range_response__descriptor, &api__txn_response__descriptor
	};
	struct arena arena = ARENA_INIT;
	const ProtobufCMessage *answer;
	struct etcd_refusal refusal;
	struct kv_reply reply;
	struct span body;

	if (size == 0)
		return 0;
	body = span_of(data + 1, size - 1);
	answer = message_read_answer(types[data[0] % 4], body, &arena, NULL);
	kv_reply_init(&reply);
	if (answer != NULL && etcd_reply(&reply, answer, NULL) == 0)
		for (size_t i = 0; i < reply.item_count; i++)
			assert(reply.items[i].key.len + reply.items[i].value.len <= body.len);
	etcd_refusal_of(&refusal, 400 + data[0], body);
	assert(refusal.why.text[0] != '\0');
	kv_reply_release(&reply);
	arena_release(&arena);
	return 0;
}
