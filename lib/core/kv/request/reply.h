/*
 * The store's response to a log entry or a read, which the caller converts to an API message. A
 * struct kv_reply is meant to be reused: each response replaces the contents and keeps the memory.
 *
 * A reply has one result for each operation that ran, in request order: a transaction's result is
 * followed by the results of its operations. The returned keys and values (items) point into the
 * store. They are valid until the next kv_apply or the next use of the reply.
 */
#ifndef CORE_KV_REQUEST_REPLY_H
#define CORE_KV_REQUEST_REPLY_H

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "core/kv/request/error.h"
#include "core/kv/request/program.h"

/* A key and its value at some revision. A deleted key has only key and mod_revision. */
struct kv_item {
	struct span key, value;
	uint64_t create_revision, mod_revision, version, lease;
};

struct kv_result {
	enum kv_op_type type;
	bool succeeded; /* TXN: the success list ran */
	bool has_more; /* RANGE: the limit excluded some keys */
	uint64_t revision; /* for the API's response header; not set for TXN */
	uint64_t count; /* RANGE: keys in the range; DELETE: keys deleted; TXN: nested responses */
	size_t first_item, item_count; /* RANGE: the keys; PUT, DELETE: previous values */
};

struct kv_reply {
	enum kv_error error;
	bool is_discarded; /* set by a caller that needs only the error, so no items are added */
	uint64_t revision; /* the store's revision after the request */
	uint64_t lease, ttl_s; /* for lease entries */
	struct kv_result *results;
	size_t result_count;
	struct kv_item *items;
	size_t item_count;
	size_t result_cap, item_cap; /* private */
};

/* Initialize an empty reply, or free a reply's memory. */
void kv_reply_init(struct kv_reply *reply);
void kv_reply_release(struct kv_reply *reply);

/*
 * Clear or extend a reply. These are for the store's use. The pointer returned by
 * kv_reply_add_result is valid until the next result is added.
 */
void kv_reply_reset(struct kv_reply *reply);
struct kv_result *kv_reply_add_result(struct kv_reply *reply, enum kv_op_type type);
void kv_reply_add_item(struct kv_reply *reply, const struct kv_item *item);

#endif
