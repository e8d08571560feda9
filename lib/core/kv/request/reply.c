/*
 * Builds the store's replies to requests.
 */
#include "core/kv/request/reply.h"

#include "base/mem.h"

#include "base/banned.h"

void kv_reply_init(struct kv_reply *reply)
{
	*reply = (struct kv_reply){ .error = KV_OK };
}

void kv_reply_release(struct kv_reply *reply)
{
	mem_free(reply->results);
	mem_free(reply->items);
	kv_reply_init(reply);
}

void kv_reply_reset(struct kv_reply *reply)
{
	reply->error = KV_OK;
	reply->revision = reply->lease = reply->ttl_s = 0;
	reply->result_count = reply->item_count = 0;
}

struct kv_result *kv_reply_add_result(struct kv_reply *reply, enum kv_op_type type)
{
	struct kv_result *result;

	reply->results = mem_room(reply->results, reply->result_count, &reply->result_cap,
				  sizeof(reply->results[0]));
	result = &reply->results[reply->result_count++];
	*result = (struct kv_result){ .type = type, .first_item = reply->item_count };
	return result;
}

void kv_reply_add_item(struct kv_reply *reply, const struct kv_item *item)
{
	if (reply->is_discarded)
		return;
	reply->items = mem_room(reply->items, reply->item_count, &reply->item_cap,
				sizeof(reply->items[0]));
	reply->items[reply->item_count++] = *item;
}
