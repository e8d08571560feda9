/*
 * Advances the sequences of `dcount next` in a store that is being restored from a backup, so that
 * they skip numbers that may have been issued since the backup. Each sequence is changed by
 * applying an ordinary write to the store.
 */
#include "bin/paxosctl/offline/sequence.h"

#include <errno.h>
#include <inttypes.h>

#include "base/buf.h"
#include "base/num.h"
#include "client/namespace.h"
#include "client/store.h"
#include "core/kv/request/limit.h"
#include "bin/paxosctl/offline/direct_put.h"

#include "base/banned.h"

/* One range has both the keys of all namespaces and the counters that are in none. */
static const struct span first = { "holdfast-ns/", 12 }, end = { "holdfast/count0", 15 };

static bool is_counter(struct span key)
{
	return span_starts(span_from(key, namespace_prefix_of_key(key).len),
			   SPAN_LITERAL("holdfast/count/"));
}

/* Split "NUMBER next ..." into the number and the rest. Return false for other counters. */
static bool read_value(struct span value, int64_t *number_out, struct span *rest_out)
{
	struct span number, word;

	*rest_out = value;
	if (!span_word(rest_out, &number) || num_parse_signed(number, number_out) < 0)
		return false;
	value = *rest_out;
	return span_word(&value, &word) && span_equal(word, SPAN_LITERAL("next"));
}

/* If item is a sequence, add `by` to its number. Otherwise do nothing. */
static int raise_item(struct kv *kv, const struct kv_item *item, uint64_t by, struct err *err)
{
	struct buf value = BUF_INIT(LIMIT_KV_ENTRY_BYTES);
	struct span rest;
	int64_t number;

	if (!is_counter(item->key) || !read_value(item->value, &number, &rest))
		return 0;
	if (number > INT64_MAX - (int64_t)by)
		return err_set(err, -ERANGE, "%.*s is at %" PRId64 " and would overflow if raised",
			       (int)item->key.len, item->key.data, number);
	buf_addf(&value, "%" PRId64 " %.*s", number + (int64_t)by, (int)rest.len, rest.data);
	direct_put(kv, (struct kv_put){ .key = item->key,
					.value = buf_span(&value),
					.ignores_lease = true });
	buf_release(&value);
	return 0;
}

int sequences_raise(struct kv *kv, uint64_t by, struct err *err)
{
	struct kv_range range = { .keys = { .key = first, .end = end }, .limit = 1 };
	struct buf next = BUF_INIT(LIMIT_KV_KEY_BYTES + 1);
	struct kv_reply reply;
	int r = 0;

	kv_reply_init(&reply);
	/* Visit the keys that may be sequences, one per read. */
	while (r == 0 && by > 0) {
		if (kv_range(kv, &range, &reply) != KV_OK) {
			r = err_set(err, -EIO, "cannot read the sequences: %s",
				    kv_error_plain_text(reply.error));
			break;
		}
		if (reply.item_count == 0)
			break;
		range.keys.key = store_key_after(reply.items[0].key, &next);
		r = raise_item(kv, &reply.items[0], by, err);
	}
	kv_reply_release(&reply);
	buf_release(&next);
	return r;
}
