/*
 * Writes the keys of client/store_loss.h into a store that is being restored.
 */
#include "bin/paxosctl/offline/loss_record.h"

#include <stdio.h>

#include "client/namespace.h"
#include "client/store_loss.h"
#include "bin/paxosctl/offline/direct_put.h"

#include "base/banned.h"

/* Return whether a namespace has a key under holdfast/, where the tools keep their records. */
static bool has_records(const struct kv *kv, const char *prefix)
{
	char from[NAMESPACE_PREFIX_BYTES + sizeof("holdfast/")], end[sizeof(from)];
	struct kv_range range = { .limit = 1, .is_keys_only = true };
	struct kv_reply reply;
	bool is_found;

	(void)snprintf(from, sizeof(from), "%sholdfast/", prefix);
	(void)snprintf(end, sizeof(end), "%sholdfast0", prefix); /* '0' follows '/' */
	range.keys = (struct kv_keys){ .key = span_str(from), .end = span_str(end) };
	kv_reply_init(&reply);
	is_found = kv_range(kv, &range, &reply) != KV_OK || reply.item_count > 0;
	kv_reply_release(&reply);
	return is_found;
}

static bool record_namespace(struct kv *kv, const char *prefix)
{
	char key[STORE_LOSS_KEY_BYTES];

	if (!has_records(kv, prefix))
		return false;
	direct_put(kv, (struct kv_put){ .key = store_loss_key(span_str(prefix), key),
					.value = SPAN_LITERAL("restored") });
	return true;
}

bool loss_record_add(struct kv *kv)
{
	bool has_recorded = record_namespace(kv, "");
	struct buf from = BUF_INIT(SIZE_MAX / 2);
	struct kv_range range = { .keys = { .key = SPAN_LITERAL(NAMESPACE_ROOT),
					    .end = SPAN_LITERAL("holdfast-ns0") },
				  .limit = 1 };
	struct kv_reply reply;

	kv_reply_init(&reply);
	/* Visit the first key of each namespace. */
	while (kv_range(kv, &range, &reply) == KV_OK && reply.item_count > 0) {
		const struct span prefix = namespace_prefix_of_key(reply.items[0].key);

		if (prefix.len == 0) { /* the key only resembles one of a namespace */
			range.keys.key = store_key_after(reply.items[0].key, &from);
			continue;
		}
		buf_reset(&from);
		buf_add(&from, prefix);
		has_recorded |= record_namespace(kv, from.data);
		from.data[from.size - 1] = '0'; /* follows the final '/' */
		range.keys.key = buf_span(&from);
	}
	kv_reply_release(&reply);
	buf_release(&from);
	return has_recorded;
}
