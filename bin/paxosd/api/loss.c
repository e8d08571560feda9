/*
 * Looks up the keys in which `paxosctl restore` records a possible loss of data.
 */
#include "bin/paxosd/api/loss.h"

#include "client/store_loss.h"
#include "core/kv/kv.h"

#include "base/banned.h"

static bool has_key(const struct replica *replica, struct kv_keys keys)
{
	const struct kv_range range = { .keys = keys, .is_count_only = true };
	struct kv_reply reply;
	bool is_found;

	kv_reply_init(&reply);
	is_found = kv_range(replica_kv(replica), &range, &reply) == KV_OK &&
		   reply.results[0].count > 0;
	kv_reply_release(&reply);
	return is_found;
}

bool api_loss_is_pending(const struct replica *replica)
{
	return has_key(replica, store_loss_keys());
}

Api__ResponseHeader *api_loss_header(struct api *api, uint64_t revision, struct span key)
{
	Api__ResponseHeader *header = api_header(api, revision);
	char loss_key[STORE_LOSS_KEY_BYTES];

	if (span_starts(key, SPAN_LITERAL("holdfast")))
		header->lost = has_key(api->replica,
				       (struct kv_keys){ .key = store_loss_key(key, loss_key) });
	return header;
}
