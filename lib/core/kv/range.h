/*
 * Reads a range of keys from the store, either as an operation of a request or piece by piece
 * through a cursor. Private to core/kv.
 */
#ifndef CORE_KV_RANGE_H
#define CORE_KV_RANGE_H

#include "core/kv/history.h"
#include "core/kv/kv.h"

struct kv_work;

/* Return KV_ERR_FUTURE_REVISION or KV_ERR_COMPACTED if the revision is unreadable, else KV_OK. */
enum kv_error kv_range_check(const struct kv *kv, const struct kv_range *range);

/*
 * Add the result of a range that kv_range_check accepts, and charge the work. The result is
 * incomplete if the budget is exhausted afterwards.
 */
void kv_range_add(const struct kv *kv, const struct kv_range *range, struct kv_work *work,
		  struct kv_reply *reply);

/* Add the cursor's next piece to reply, without checking that its revision is readable. */
void kv_range_continue(const struct kv *kv, struct kv_cursor *cursor, size_t wanted,
		       struct kv_reply *reply);

/* Return a reply item that points into record. */
struct kv_item kv_item_of(const struct kv_record *record);

#endif
