/*
 * Reads, filters, sorts and counts the keys of a range in the store, like executeRange in etcd's
 * server/etcdserver/txn.
 *
 * If a request sorts by something other than the key and gives no order, etcd applies the limit
 * before it sorts. Here the whole range is sorted first, as it is with an explicit order.
 *
 * A result's count includes all keys in the range, regardless of the limit and the revision
 * filters. The keys beyond the limit are counted without visiting them, because each node of the
 * key tree knows how many live keys its subtree has.
 *
 * For a read at an earlier revision, that number must be corrected for the keys that have been
 * created or deleted since. The tree finds them because it also tracks the revision of each key's
 * last creation or deletion (kv_history_summarize). This data and the counts cost 12 bytes per key.
 *
 * When keys are counted, only those corrections are charged to the request's work budget (work.h).
 * The charge is thus the same on every member, whatever the shape of its tree, and compaction does
 * not affect it while the revision is readable.
 */
#include "core/kv/range.h"

#include "base/assert.h"
#include "codec/wire.h"
#include "core/kv/request/limit.h"
#include "core/kv/state.h"
#include "core/kv/work.h"

#include "base/banned.h"

enum {
	SORT_KEY_BYTES = 2 * (LIMIT_KV_ENTRY_BYTES + LIMIT_KV_KEY_BYTES)
};

struct kv_item kv_item_of(const struct kv_record *record)
{
	return (struct kv_item){
		.key = kv_record_key(record),
		.value = kv_record_value(record),
		.create_revision = record->create_revision,
		.mod_revision = record->mod_revision,
		.version = record->version,
		.lease = record->lease,
	};
}

enum kv_error kv_range_check(const struct kv *kv, const struct kv_range *range)
{
	if (range->revision > kv->revision)
		return KV_ERR_FUTURE_REVISION;
	if (range->revision != 0 && range->revision < kv->compact_revision)
		return KV_ERR_COMPACTED;
	return KV_OK;
}

static bool is_within_bounds(const struct kv_range *range, const struct kv_record *record)
{
	return record->mod_revision >= range->min_mod &&
	       (range->max_mod == 0 || record->mod_revision <= range->max_mod) &&
	       record->create_revision >= range->min_create &&
	       (range->max_create == 0 || record->create_revision <= range->max_create);
}

static bool has_bounds(const struct kv_range *range)
{
	return range->min_mod != 0 || range->max_mod != 0 || range->min_create != 0 ||
	       range->max_create != 0;
}

static uint64_t revision_of(const struct kv_range *range)
{
	return range->revision == 0 ? UINT64_MAX : range->revision;
}

/* Return the version of a key that is live at the range's revision, or NULL. */
static const struct kv_record *record_of(const struct kv_range *range, const struct tree_node *node)
{
	const struct kv_record *record = kv_history_at(node, revision_of(range));

	return record == NULL || kv_record_is_deletion(record) ? NULL : record;
}

static void add_item(const struct kv_range *range, const struct kv_record *record,
		     struct kv_work *work, struct kv_reply *reply)
{
	struct kv_item item = kv_item_of(record);

	if (range->is_keys_only)
		item.value = span_of("", 0);
	(void)kv_work_spend(work, item.key.len + item.value.len); /* the caller checks the budget */
	kv_reply_add_item(reply, &item);
}

/* --- Ranges sorted by a target other than the key. */

/*
 * Append an encoding of value that sorts like the value, even when a key follows it:
 *
 * - A zero byte is escaped as 0x00 0xff.
 * - The terminator is 0x00 0x00, so a value sorts before any longer value that starts with it.
 *
 * Every byte is XORed with mask: 0x00 for ascending order, or 0xff for descending order.
 */
static void add_value(struct buf *b, struct span value, uint8_t mask)
{
	uint8_t *out = (uint8_t *)buf_room(b, 2 * value.len + 2);
	size_t size = 0;

	assert(out != NULL);
	for (size_t i = 0; i < value.len; i++) {
		uint8_t byte = (uint8_t)value.data[i];

		out[size] = byte ^ mask;
		out[size + 1] = (uint8_t)~mask; /* the escape; kept only after a zero byte */
		size += byte == 0 ? 2 : 1;
	}
	out[size] = out[size + 1] = mask; /* the terminator */
	buf_commit(b, size + 2);
}

static uint64_t number_of(enum kv_sort_target target, const struct kv_record *record)
{
	if (target == KV_SORT_VERSION)
		return record->version;
	if (target == KV_SORT_CREATE)
		return record->create_revision;
	return record->mod_revision;
}

/*
 * Return a record's sort key: the sort target followed by the key, so that ties are in ascending
 * key order in both directions.
 */
static struct span sort_key_of(struct kv_cursor *cursor, const struct kv_record *record)
{
	char number[sizeof(uint64_t)];
	struct wire_writer w = wire_writer(number, sizeof(number));
	bool is_descending = cursor->range.order == KV_SORT_DESCEND;
	struct buf *sort_key = &cursor->sort_key;

	buf_reset(sort_key);
	/* Sort keys are compared bytewise, so inverting all bits gives descending order. */
	wire_put_u64(&w,
		     number_of(cursor->range.target, record) ^ (is_descending ? UINT64_MAX : 0));
	if (cursor->range.target == KV_SORT_VALUE)
		add_value(sort_key, kv_record_value(record), is_descending ? UINT8_MAX : 0);
	else
		buf_add(sort_key, span_of(number, w.used));
	buf_add(sort_key, kv_record_key(record));
	return buf_span(sort_key);
}

static void remove_sorted(struct kv_cursor *cursor, struct tree_node *sort_key)
{
	cursor->sorted_bytes -= sizeof(*sort_key) + tree_key(sort_key).len;
	tree_remove(&cursor->sorted, sort_key);
}

/* Insert a record into the sorted results, keeping only the first `limit` of them. */
static void insert_sorted(struct kv_cursor *cursor, const struct kv_record *record,
			  struct kv_work *work)
{
	struct span sort_key = sort_key_of(cursor, record);
	struct tree_node *node;

	(void)kv_work_spend(work, sort_key.len); /* the caller checks the budget */
	if (cursor->range.limit > 0 && cursor->sorted.count == cursor->range.limit) {
		/* The results are full: drop the last one, or this record if it sorts later. */
		cursor->has_more = true;
		node = tree_last(&cursor->sorted);
		if (span_compare(sort_key, tree_key(node)) > 0)
			return;
		remove_sorted(cursor, node);
	}
	(void)kv_work_spend(work, KV_ITEM_COST); /* likewise */
	node = tree_add(&cursor->sorted, sort_key);
	/* Store the length of the key, so that it can be cut from the end of the sort key. */
	node->value = (void *)(uintptr_t)kv_record_key(record).len;
	cursor->sorted_bytes += sizeof(*node) + sort_key.len;
}

/* Return the node that holds the key's version for this cursor, or NULL. */
static const struct tree_node *find_node(const struct kv *kv, const struct kv_cursor *cursor,
					 struct span key)
{
	const struct tree_node *copy =
		cursor->copies == NULL ? NULL : tree_find(cursor->copies, key);

	return copy != NULL ? copy : tree_find(&kv->keys, key);
}

/*
 * Move the next sorted items to reply, until the budget is spent. Each item is looked up again,
 * because the store may have changed since the scan.
 */
static void read_sorted(const struct kv *kv, struct kv_cursor *cursor, struct kv_work *work,
			struct kv_reply *reply)
{
	struct tree_node *first = tree_first(&cursor->sorted);

	for (; first != NULL && work->left > 0; first = tree_first(&cursor->sorted)) {
		/* A sort key ends with the item's key, whose length is the node's value. */
		struct span sort_key = tree_key(first);
		size_t key_size = (uintptr_t)first->value;
		struct span key = span_from(sort_key, sort_key.len - key_size);
		const struct tree_node *node = find_node(kv, cursor, key);
		const struct kv_record *record =
			node == NULL ? NULL : record_of(&cursor->range, node);

		if (record != NULL) {
			(void)kv_work_visit(work, node); /* the loop checks the budget */
			add_item(&cursor->range, record, work, reply);
		}
		remove_sorted(cursor, first);
	}
	cursor->is_done = first == NULL;
}

/* --- Reading. */

static bool is_sorted(const struct kv_range *range)
{
	return range->target != KV_SORT_KEY;
}

/* Count a key, and sort or add it if the range selects it. */
static void read_key(struct kv_cursor *cursor, const struct tree_node *node, struct kv_work *work,
		     struct kv_reply *reply)
{
	const struct kv_range *range = &cursor->range;
	const struct kv_record *record = record_of(range, node);

	(void)kv_work_visit(work, node); /* the caller checks the budget */
	if (record == NULL)
		return; /* the key does not exist at the range's revision */
	cursor->count++;
	if (range->is_count_only || !is_within_bounds(range, record))
		return;
	if (is_sorted(range)) {
		insert_sorted(cursor, record, work);
	} else if (range->limit > 0 && cursor->item_count == range->limit) {
		cursor->has_more = true; /* the limit excludes this key */
	} else {
		cursor->item_count++;
		add_item(range, record, work, reply);
	}
}

/* Return true if the keys are scanned in descending order. */
static bool is_reverse_scan(const struct kv_range *range)
{
	return range->order == KV_SORT_DESCEND && range->target == KV_SORT_KEY &&
	       range->keys.end.len > 0;
}

/* Return the first node after a range, or NULL if there is none. */
static const struct tree_node *node_after(const struct tree *tree, const struct kv_keys *keys)
{
	const struct tree_node *node =
		tree_first_from(tree, keys->end.len == 0 ? keys->key : keys->end);

	if (node == NULL || !kv_keys_end_after(keys, tree_key(node)))
		return node;
	return keys->end.len == 0 ? tree_next(node) : NULL; /* a single key, or no upper bound */
}

static const struct tree_node *first_node(const struct tree *keys, const struct kv_range *range)
{
	const struct tree_node *after;

	if (!is_reverse_scan(range))
		return tree_first_from(keys, range->keys.key);
	after = node_after(keys, &range->keys);
	return after == NULL ? tree_last(keys) : tree_prev(after);
}

/*
 * Narrow the cursor's range so that the next piece starts at node: move the start of the range, or
 * its end in a reverse scan. The key is copied, because the node may be removed.
 */
static void resume_at(struct kv_cursor *cursor, const struct tree_node *node)
{
	cursor->is_done = false;
	buf_reset(&cursor->next);
	buf_add(&cursor->next, tree_key(node));
	if (!is_reverse_scan(&cursor->range)) {
		cursor->range.keys.key = buf_span(&cursor->next);
		return;
	}
	buf_add_char(&cursor->next, '\0'); /* the end is exclusive, so use the key's successor */
	cursor->range.keys.end = buf_span(&cursor->next);
}

/*
 * Merge two scans: one of the store's keys, and one of the copies that a pin has made of compacted
 * versions. Return the node that comes first, or NULL at the end, and advance its scan.
 */
static const struct tree_node *next_node(const struct tree_node **stored,
					 const struct tree_node **copy, bool is_reverse)
{
	/* The scan whose node comes first. If both have nodes left, their keys decide below. */
	const struct tree_node **leading_scan = *copy == NULL ? stored : copy;
	const struct tree_node *node;

	if (*stored != NULL && *copy != NULL) {
		int order = span_compare(tree_key(*stored), tree_key(*copy));
		bool is_stored_first = is_reverse ? order > 0 : order <= 0;

		/* For the same key, skip the stored node: the copy has the needed version. */
		if (order == 0)
			*stored = is_reverse ? tree_prev(*stored) : tree_next(*stored);
		else if (is_stored_first)
			leading_scan = stored;
	}
	node = *leading_scan;
	if (node != NULL)
		*leading_scan = is_reverse ? tree_prev(node) : tree_next(node);
	return node;
}

/* Return the number of keys that are live now in a range that contains at least one node. */
static uint64_t count_live(const struct kv *kv, const struct kv_keys *keys)
{
	return tree_count_before(&kv->keys, node_after(&kv->keys, keys)) -
	       tree_count_before(&kv->keys, tree_first_from(&kv->keys, keys->key));
}

/*
 * Count the keys from node to the end of the scan, or as many as the budget allows. Start with the
 * number that are live now, and correct it for each key that was created or deleted after the
 * range's revision.
 */
static void count_keys(const struct kv *kv, struct kv_cursor *cursor, const struct tree_node *node,
		       struct kv_work *work)
{
	const struct kv_range *range = &cursor->range;
	bool is_reverse = is_reverse_scan(range);

	resume_at(cursor, node); /* narrows range->keys to the part that is still to be counted */
	cursor->count += count_live(kv, &range->keys);
	for (;; node = is_reverse ? tree_prev(node) : tree_next(node)) {
		/* Skip to the next key that was created or deleted after that revision. */
		node = tree_seek_newer(&kv->keys, node, revision_of(range), is_reverse);
		if (node == NULL || !kv_keys_contain(&range->keys, tree_key(node)))
			break;
		if (work->left == 0) {
			resume_at(cursor, node);
			/* The next piece counts the remaining keys. */
			cursor->count -= count_live(kv, &range->keys);
			return;
		}
		(void)kv_work_visit(work, node); /* the next iteration or the caller checks */
		(void)kv_work_spend(work, KV_SEEK_COST);
		cursor->count += record_of(range, node) != NULL ? 1 : 0; /* it was live then */
		cursor->count -= kv_live(node) != NULL ? 1 : 0; /* it was counted as live now */
	}
	cursor->is_done = true;
}

/* Return true if the limit has been reached, and any further key would have been an item. */
static bool is_page_full(const struct kv_cursor *cursor)
{
	return cursor->range.limit > 0 && cursor->item_count == cursor->range.limit &&
	       !has_bounds(&cursor->range);
}

/*
 * Return true if the remaining keys can affect only the count, and the key tree can supply it. It
 * cannot once compaction has moved versions of the range to a pin.
 */
static bool needs_only_count(const struct kv_cursor *cursor)
{
	if (cursor->copies != NULL && cursor->copies->count > 0)
		return false;
	return cursor->range.is_count_only || is_page_full(cursor) ||
	       (cursor->has_more && !is_sorted(&cursor->range));
}

/*
 * Scan the rest of the cursor's range, until its end or until the budget is spent. The scan merges
 * the store's keys with the copies that a pin has made of compacted versions, if there are any.
 */
static void read_keys(const struct kv *kv, struct kv_cursor *cursor, struct kv_work *work,
		      struct kv_reply *reply)
{
	const struct kv_range *range = &cursor->range;
	const struct tree_node *stored = first_node(&kv->keys, range), *node;
	const struct tree_node *copy =
		cursor->copies == NULL ? NULL : first_node(cursor->copies, range);
	bool is_reverse = is_reverse_scan(range);

	cursor->is_done = true; /* unless resume_at clears it */
	while ((node = next_node(&stored, &copy, is_reverse)) != NULL &&
	       kv_keys_contain(&range->keys, tree_key(node))) {
		if (work->left == 0) {
			resume_at(cursor, node);
			break;
		}
		/* If no further item will be returned, count the rest through the tree. */
		if (needs_only_count(cursor)) {
			count_keys(kv, cursor, node, work);
			break;
		}
		read_key(cursor, node, work, reply);
	}
	/* Once the limit is reached, any further key that was counted is an omitted item. */
	if (is_page_full(cursor))
		cursor->has_more = cursor->count > cursor->item_count;
}

/*
 * Add the cursor's next piece to reply as one result. A range that is sorted by anything other than
 * the key is first scanned completely, and its items are returned only after that.
 */
static void read_piece(const struct kv *kv, struct kv_cursor *cursor, struct kv_work *work,
		       struct kv_reply *reply)
{
	struct kv_result *result = kv_reply_add_result(reply, KV_OP_RANGE);
	size_t first_item = reply->item_count;

	if (!cursor->is_sorting_done) {
		read_keys(kv, cursor, work, reply);
		cursor->is_sorting_done = cursor->is_done && is_sorted(&cursor->range);
	}
	if (cursor->is_sorting_done)
		read_sorted(kv, cursor, work, reply);
	/*
	 * kv->sub counts the changes that the same request has made so far. If there are any,
	 * report the revision that they will have.
	 */
	result->revision = kv->revision + (kv->sub > 0 ? 1 : 0);
	result->count = cursor->count;
	result->has_more = cursor->has_more;
	result->item_count = reply->item_count - first_item;
}

struct kv_cursor kv_cursor_of(const struct kv_range *range)
{
	return (struct kv_cursor){ .range = *range,
				   .next = BUF_INIT(LIMIT_KV_KEY_BYTES + 1),
				   .sorted = TREE_INIT,
				   .sort_key = BUF_INIT(SORT_KEY_BYTES) };
}

void kv_cursor_release(struct kv_cursor *cursor)
{
	buf_release(&cursor->next);
	buf_release(&cursor->sort_key);
	tree_release(&cursor->sorted);
}

/* Validate the cursor's range, and replace the contents of reply with its next piece. */
enum kv_error kv_cursor_read(const struct kv *kv, struct kv_cursor *cursor, size_t wanted,
			     struct kv_reply *reply)
{
	/* Wrap the range in a program, to validate it like any other request. */
	struct kv_op op = { .type = KV_OP_RANGE, .range = cursor->range };
	struct kv_program program = { .ops = &op, .op_count = 1 };

	kv_reply_reset(reply);
	reply->revision = kv->revision;
	reply->error = kv_program_check(&program);
	if (reply->error == KV_OK)
		reply->error = kv_range_check(kv, &cursor->range);
	if (reply->error != KV_OK)
		return reply->error;
	/* Record the current revision, because later pieces must show the same one. */
	if (cursor->range.revision == 0)
		cursor->range.revision = kv->revision;
	kv_range_continue(kv, cursor, wanted, reply);
	return KV_OK;
}

void kv_range_continue(const struct kv *kv, struct kv_cursor *cursor, size_t wanted,
		       struct kv_reply *reply)
{
	read_piece(kv, cursor, &(struct kv_work){ wanted }, reply);
}

void kv_range_add(const struct kv *kv, const struct kv_range *range, struct kv_work *work,
		  struct kv_reply *reply)
{
	struct kv_cursor all = kv_cursor_of(range);

	read_piece(kv, &all, work, reply);
	kv_cursor_release(&all);
}

enum kv_error kv_range(const struct kv *kv, const struct kv_range *range, struct kv_reply *reply)
{
	struct kv_cursor all = kv_cursor_of(range);
	enum kv_error error = kv_cursor_read(kv, &all, SIZE_MAX, reply);

	kv_cursor_release(&all);
	return error;
}
