/*
 * Reads keys from the source or the destination store of `paxosctl copy`, counts them, and scans
 * them in pages.
 *
 * Unlike client/pages, a scan reads each page at the store's current revision, not at the revision
 * of the first page. Even without clients, a store's revision advances as leases expire, so the
 * first page's revision could be compacted during a long copy.
 */
#include "bin/paxosctl/copy/side.h"

#include "core/kv/request/limit.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	ITEMS_MIN = 8, /* this many fit in a response even at the maximum size */
	ITEMS_MAX = 64, /* bounds the memory when large values follow small ones */
	/*
	 * For a store that counts all remaining keys for each page, which makes small pages
	 * quadratic. Those stores limit the size of a response themselves.
	 */
	ITEMS_MAX_COUNTED = 8192,
	PAGE_BYTES = 4 << 20,
	SETTLE_READS_MAX = 100000
};

enum exit_code side_report(const struct copy_side *side, enum store_result result)
{
	if (result == STORE_DONE)
		return EXIT_YES;
	log_error_cause(&side->err, "%s", side->name);
	/* Once the copy has begun to write, transfer_run turns this status into EXIT_UNKNOWN. */
	return result == STORE_UNKNOWN ? EXIT_UNAVAILABLE : store_exit(result);
}

enum store_result side_read(struct copy_side *side, struct kv_range range)
{
	return store_run_op(side->store, (struct kv_op){ .type = KV_OP_RANGE, .range = range },
			    &side->reply, &side->err);
}

struct kv_keys side_all_keys(void)
{
	return (struct kv_keys){ .key = SPAN_LITERAL("\0"), .end = SPAN_LITERAL("\0") };
}

enum exit_code side_settle(struct copy_side *side)
{
	struct kv_range any = { .keys.key = SPAN_LITERAL("\0"), .is_keys_only = true };
	enum store_result result = STORE_DONE;
	uint64_t revision = 0;

	for (unsigned i = 0; i < SETTLE_READS_MAX; i++) {
		result = side_read(side, any);
		if (result != STORE_DONE || side->reply.revision == revision)
			break;
		revision = side->reply.revision;
	}
	return side_report(side, result);
}

enum exit_code side_measure(struct copy_side *side, struct side_size *out)
{
	struct kv_range all = { .keys = side_all_keys(), .is_count_only = true };
	enum store_result result;

	*out = (struct side_size){ 0 };
	if (side->store == NULL)
		return EXIT_YES;
	result = side_read(side, all);
	if (result == STORE_DONE)
		*out = (struct side_size){ side->reply.revision, side->reply.results[0].count };
	return side_report(side, result);
}

enum exit_code side_lease_left(struct copy_side *side, uint64_t lease, uint64_t *left_s_out)
{
	uint64_t ttl_s, left_s;
	enum store_result result =
		store_lease_remaining(side->store, lease, &ttl_s, &left_s, &side->err);

	*left_s_out = 0;
	if (result == STORE_DONE)
		*left_s_out = left_s < ttl_s ? left_s + 1 : ttl_s; /* round up, within the TTL */
	/* A refusal means that the lease does not exist. */
	return result == STORE_REFUSED ? EXIT_YES : side_report(side, result);
}

void side_scan_init(struct side_scan *scan, struct copy_side *side)
{
	*scan = (struct side_scan){ .side = side,
				    .limit = ITEMS_MIN,
				    .from = BUF_INIT(LIMIT_KV_KEY_BYTES + 1),
				    .is_last_page = side->store == NULL };
	buf_add_char(&scan->from, '\0');
}

void side_scan_release(struct side_scan *scan)
{
	arena_release(&scan->page);
	buf_release(&scan->from);
}

/*
 * Copy the scan->count items of a page, which is not empty, from reply into the scan. Then choose
 * the next page's number of items (scan->limit) and first key (scan->from).
 */
static void keep_page(struct side_scan *scan, const struct kv_reply *reply)
{
	/*
	 * A count far beyond the page shows that the store counts all remaining keys for each page.
	 * Such a store needs larger pages, of up to ITEMS_MAX_COUNTED.
	 */
	bool counts_all_keys = reply->results[0].count > scan->count + 1;
	uint64_t bytes = 0, fitting_count;

	scan->items = arena_alloc(&scan->page, scan->count, sizeof(*scan->items));
	for (size_t i = 0; i < scan->count; i++) {
		struct kv_item item = reply->items[i];

		item.key.data = arena_copy(&scan->page, item.key);
		item.value.data = arena_copy(&scan->page, item.value);
		bytes += item.key.len + item.value.len;
		scan->items[i] = item;
	}
	/*
	 * Double the limit up to its maximum, but keep it within the number of items of this
	 * average size that fit in PAGE_BYTES.
	 */
	fitting_count = PAGE_BYTES * (uint64_t)scan->count / (bytes + 1);
	if (scan->limit < (counts_all_keys ? ITEMS_MAX_COUNTED : ITEMS_MAX))
		scan->limit *= 2;
	while (scan->limit > fitting_count && scan->limit > ITEMS_MIN)
		scan->limit /= 2;
	if (!scan->is_last_page)
		(void)store_key_after(scan->items[scan->count - 1].key, &scan->from);
}

/* Read the next page of a scan. If a large page fails, try once more with the smallest size. */
static enum exit_code read_page(struct side_scan *scan)
{
	struct kv_range range = { .keys = side_all_keys(), .limit = scan->limit };
	struct copy_side *side = scan->side;
	enum store_result result;

	range.keys.key = buf_span(&scan->from);
	result = side_read(side, range);
	if ((result == STORE_UNAVAILABLE || result == STORE_REFUSED) && range.limit > ITEMS_MIN) {
		range.limit = scan->limit = ITEMS_MIN; /* the values may have become larger */
		result = side_read(side, range);
	}
	if (result != STORE_DONE)
		return side_report(side, result);
	arena_reset(&scan->page);
	scan->next = 0;
	scan->count = side->reply.item_count;
	scan->is_last_page = scan->count == 0 || !side->reply.results[0].has_more;
	if (scan->count > 0)
		keep_page(scan, &side->reply);
	return EXIT_YES;
}

enum exit_code side_scan_next(struct side_scan *scan, const struct kv_item **out)
{
	enum exit_code code = EXIT_YES;

	if (scan->next == scan->count && !scan->is_last_page)
		code = read_page(scan);
	*out = scan->next < scan->count ? &scan->items[scan->next++] : NULL;
	return code;
}
