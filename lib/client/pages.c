/*
 * Reads a range of keys in pages that all come from one revision.
 *
 * The sizes of the items are unknown until they are read. The first page therefore asks for so few
 * items that they always fit in a response, and the item limit of each later page is estimated from
 * the size of the previous page. If the store refuses a page as too much work, the page is
 * requested again with half the limit.
 */
#include "client/pages.h"

#include "core/kv/request/limit.h"

#include "base/banned.h"

enum {
	ITEMS_THAT_FIT = 10, /* this many fit in a response even at the maximum size */
	ITEMS_MAX = 10000, /* with PAGE_BYTES, this fits the work limit of every store */
	PAGE_BYTES = 16 << 20
};

struct pages pages_of(struct kv_range range)
{
	return (struct pages){ .range = range,
			       .items_max = ITEMS_THAT_FIT,
			       .from = BUF_INIT(LIMIT_KV_KEY_BYTES + 1) };
}

/* Continue after the last key of the reply, with a limit that suits the sizes of its items. */
static void advance_range(struct pages *p, const struct kv_reply *reply)
{
	uint64_t bytes = 1; /* not 0, because it is a divisor */
	uint64_t count = reply->item_count;

	for (size_t i = 0; i < reply->item_count; i++)
		bytes += reply->items[i].key.len + reply->items[i].value.len;
	p->items_max = PAGE_BYTES * count / bytes;
	if (p->items_max < ITEMS_THAT_FIT)
		p->items_max = ITEMS_THAT_FIT;
	if (p->items_max > ITEMS_MAX)
		p->items_max = ITEMS_MAX;
	/* The later pages are read at the revision of the first one. */
	if (p->range.revision == 0)
		p->range.revision = reply->revision;
	if (p->range.limit != 0) /* 0 means no limit */
		p->range.limit -= count;
	p->range.keys.key = store_key_after(reply->items[count - 1].key, &p->from);
}

enum store_result pages_next(struct pages *p, struct store *s, struct kv_reply *reply,
			     struct err *err)
{
	struct kv_op op = { .type = KV_OP_RANGE, .range = p->range };
	enum store_result result;
	bool is_later_page;

	if (op.range.limit == 0 || op.range.limit > p->items_max)
		op.range.limit = p->items_max;
	result = store_run_op(s, op, reply, err);
	while (result == STORE_REFUSED && reply->error == KV_ERR_WORK_LIMIT && op.range.limit > 1) {
		op.range.limit /= 2;
		result = store_run_op(s, op, reply, err);
	}
	/*
	 * The limit of a later page is estimated from earlier values. If these values are larger,
	 * the response may not fit, so try again with a limit that always does.
	 */
	is_later_page = p->from.size > 0;
	if (result == STORE_UNAVAILABLE && is_later_page && op.range.limit > ITEMS_THAT_FIT) {
		op.range.limit = ITEMS_THAT_FIT;
		result = store_run_op(s, op, reply, err);
	}
	if (result != STORE_DONE)
		return result;
	/* Stop at the end of the range, or when the caller's own limit is used up. */
	p->is_over = reply->item_count == 0 || !reply->results[0].has_more ||
		     reply->item_count == p->range.limit;
	if (!p->is_over)
		advance_range(p, reply);
	return STORE_DONE;
}

void pages_release(struct pages *p)
{
	buf_release(&p->from);
}

enum store_result pages_read_all(struct store *s, struct kv_keys keys, struct arena *arena,
				 struct kv_reply *all, struct err *err)
{
	struct pages pages = pages_of((struct kv_range){ .keys = keys });
	enum store_result result = STORE_DONE;
	struct kv_reply page;

	pages.items_max = ITEMS_MAX; /* the values are small, so one request usually suffices */
	kv_reply_init(&page);
	kv_reply_reset(all);
	while (result == STORE_DONE && !pages.is_over) {
		result = pages_next(&pages, s, &page, err);
		for (size_t i = 0; result == STORE_DONE && i < page.item_count; i++) {
			struct kv_item item = page.items[i];

			item.key.data = arena_copy(arena, item.key);
			item.value.data = arena_copy(arena, item.value);
			kv_reply_add_item(all, &item);
		}
	}
	kv_reply_release(&page);
	pages_release(&pages);
	return result;
}
