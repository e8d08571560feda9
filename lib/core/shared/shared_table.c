/*
 * Stores, merges and expires the entries in one monitor's copy of the shared table.
 *
 * One tree maps the topic and key to a list with one item per writer. A second tree orders the
 * items by the number of their change. An item is immutable: a change replaces it.
 *
 * A record is encoded as follows:
 *
 *	u8 topic, u8 key size, u8 writer size, u16 value size
 *	u64 stamp, u64 expires_ms, u64 keep_ms
 *	key, writer, value
 */
#include "core/shared/shared_table.h"

#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "codec/protocol/heartbeat.h"

#include "base/banned.h"

enum {
	KEEP_MS = 3600000, /* the minimum time for which a new version is kept */
	NODES_BYTES = 128 /* approximate size of an item's two tree nodes, without the key */
};

static_assert((int)SHARED_NAME_BYTES == (int)HEARTBEAT_NAME_BYTES, "writers are monitor names");

/* --- Records. */

size_t shared_record_size(const struct shared_record *r)
{
	return SHARED_RECORD_HEAD_BYTES + r->key.len + r->writer.len + r->value.len;
}

void shared_record_write(const struct shared_record *r, struct wire_writer *w)
{
	wire_put_u8(w, r->topic);
	wire_put_u8(w, (uint8_t)r->key.len);
	wire_put_u8(w, (uint8_t)r->writer.len);
	wire_put_u16(w, (uint16_t)r->value.len);
	wire_put_u64(w, r->stamp);
	wire_put_u64(w, r->expires_ms);
	wire_put_u64(w, r->keep_ms);
	wire_put_raw(w, r->key);
	wire_put_raw(w, r->writer);
	wire_put_raw(w, r->value);
}

bool shared_record_read(struct wire *w, struct shared_record *out)
{
	struct shared_record r = { .topic = wire_u8(w) };
	size_t key_size = wire_u8(w);
	size_t writer_size = wire_u8(w);
	size_t value_size = wire_u16(w);

	r.stamp = wire_u64(w);
	r.expires_ms = wire_u64(w);
	r.keep_ms = wire_u64(w);
	r.key = wire_raw(w, key_size);
	r.writer = wire_raw(w, writer_size);
	r.value = wire_raw(w, value_size);
	if (wire_error(w) < 0)
		return false;
	if (r.topic >= SHARED_TOPICS_MAX || key_size > SHARED_KEY_BYTES ||
	    value_size > SHARED_VALUE_BYTES)
		return false;
	if (!heartbeat_name_is_valid(r.writer) || r.keep_ms < r.expires_ms || r.stamp > INT64_MAX)
		return false;
	*out = r;
	return true;
}

/* Order two versions of an entry. Stamps can be equal if the writer has lost its disk. */
static int compare_versions(const struct shared_record *a, const struct shared_record *b)
{
	if (a->stamp != b->stamp)
		return a->stamp < b->stamp ? -1 : 1;
	if (a->expires_ms != b->expires_ms)
		return a->expires_ms < b->expires_ms ? -1 : 1;
	return span_compare(a->value, b->value);
}

/* --- Items. */

static struct span topic_key(uint8_t topic, struct span key, char room[static 1 + SHARED_KEY_BYTES])
{
	assert(key.len <= SHARED_KEY_BYTES);
	room[0] = (char)topic;
	if (key.len > 0)
		memcpy(room + 1, key.data, key.len);
	return span_of(room, 1 + key.len);
}

static struct span number_key(uint64_t number, char room[static 8])
{
	struct wire_writer w = wire_writer(room, 8);

	wire_put_u64(&w, number);
	return span_of(room, 8);
}

static size_t cost_of(const struct shared_record *r)
{
	return sizeof(struct shared_item) + NODES_BYTES + shared_record_size(r);
}

/* Take the item out of the table and free it. Its key's node stays, even if it is now empty. */
static void remove_item(struct shared_table *t, struct shared_item *item)
{
	struct shared_item *before = item->key_node->value;

	while (before != item && before->next != item)
		before = before->next;
	if (before == item)
		item->key_node->value = item->next;
	else
		before->next = item->next;
	tree_remove(&t->changes, item->change_node);
	timer_heap_set(&t->removals, &item->removal, UINT64_MAX);
	t->topics[item->record.topic].bytes -= cost_of(&item->record);
	mem_free(item);
}

/* Insert an item into the list of its key, which is ordered by the name of the writer. */
static void link_item(struct tree_node *node, struct shared_item *item)
{
	struct shared_item *before = NULL;

	item->key_node = node;
	item->record.key = span_from(tree_key(node), 1);
	item->next = node->value;
	while (item->next != NULL &&
	       span_compare(item->next->record.writer, item->record.writer) < 0) {
		before = item->next;
		item->next = before->next;
	}
	if (before == NULL)
		node->value = item;
	else
		before->next = item;
}

/* Return the stamp that follows this one. Stamps end at INT64_MAX. */
static uint64_t next_stamp(uint64_t stamp)
{
	return stamp + (stamp < INT64_MAX ? 1 : 0);
}

/* Store a copy of r as the next change. It replaces old, into which r may point. */
static struct shared_item *store(struct shared_table *t, const struct shared_record *r,
				 struct shared_item *old)
{
	/* The writer and the value follow the struct, each with a NUL. */
	struct shared_item *item = mem_zalloc(1, sizeof(*item) + r->writer.len + r->value.len + 2);
	char *value = item->bytes + r->writer.len + 1;
	char room[1 + SHARED_KEY_BYTES];
	struct tree_node *node = tree_add(&t->keys, topic_key(r->topic, r->key, room));

	memcpy(item->bytes, r->writer.data, r->writer.len);
	if (r->value.len > 0)
		memcpy(value, r->value.data, r->value.len);
	item->record = *r;
	item->record.writer.data = item->bytes;
	item->record.value.data = value;
	if (old != NULL)
		remove_item(t, old);
	link_item(node, item);
	item->number = ++t->last_number;
	item->change_node = tree_add(&t->changes, number_key(item->number, room));
	item->change_node->value = item;
	timer_heap_set(&t->removals, &item->removal, item->record.keep_ms);
	t->topics[item->record.topic].bytes += cost_of(&item->record);
	return item;
}

static struct shared_item *first_item(const struct shared_table *t, uint8_t topic, struct span key)
{
	char room[1 + SHARED_KEY_BYTES];
	const struct tree_node *node = tree_find(&t->keys, topic_key(topic, key, room));

	return node == NULL ? NULL : node->value;
}

/* Return the current version of r's entry, or NULL. */
static struct shared_item *find_version(const struct shared_table *t, const struct shared_record *r)
{
	struct shared_item *item = first_item(t, r->topic, r->key);

	while (item != NULL && !span_equal(item->record.writer, r->writer))
		item = item->next;
	return item;
}

/* --- Eviction. */

void shared_table_evict(struct shared_table *t, const struct shared_record *r)
{
	struct shared_item *item = find_version(t, r);
	struct tree_node *node;

	(void)tree_add(&t->evicted_writers, r->writer);
	if (item == NULL)
		return;
	node = item->key_node;
	remove_item(t, item);
	if (node->value == NULL)
		tree_remove(&t->keys, node);
}

/* Return whether a is evicted before b. Copies that know the same members agree on this order. */
static bool is_evicted_before(const struct shared_table *t, const struct shared_record *a,
			      const struct shared_record *b)
{
	bool is_a_member = t->is_member != NULL && t->is_member(t->member_arg, a->writer);
	bool is_b_member = t->is_member != NULL && t->is_member(t->member_arg, b->writer);

	if (is_a_member != is_b_member)
		return is_b_member;
	if (a->stamp != b->stamp)
		return a->stamp < b->stamp;
	return span_compare(a->writer, b->writer) < 0;
}

/* Return the entry that must be evicted before r can be stored, or NULL if the key has room. */
static const struct shared_record *find_victim(const struct shared_table *t,
					       const struct shared_record *r)
{
	const struct shared_record *victim = NULL;
	size_t count = 0;

	if (t->topics[r->topic].has_unlimited_writers)
		return NULL;
	for (const struct shared_item *i = first_item(t, r->topic, r->key); i != NULL;
	     i = i->next) {
		if (span_equal(i->record.writer, r->writer))
			return NULL; /* r takes the place of this version */
		if (victim == NULL || is_evicted_before(t, &i->record, victim))
			victim = &i->record;
		count++;
	}
	return count < SHARED_MONITORS_MAX ? NULL : victim;
}

/* --- The table. */

void shared_table_release(struct shared_table *t)
{
	for (struct tree_node *n = tree_first(&t->changes); n != NULL; n = tree_next(n))
		mem_free(n->value);
	tree_release(&t->changes);
	tree_release(&t->keys);
	tree_release(&t->evicted_writers);
	timer_heap_release(&t->removals);
	for (size_t i = 0; i < SHARED_TOPICS_MAX; i++)
		t->topics[i].bytes = 0;
}

const struct shared_item *shared_table_put(struct shared_table *t, const struct shared_record *r,
					   uint64_t wall_ms)
{
	struct shared_record version = *r;
	struct shared_item *item = find_version(t, r);
	const struct shared_record *victim = find_victim(t, r);

	assert(r->topic < SHARED_TOPICS_MAX);
	assert(r->value.len <= SHARED_VALUE_BYTES);
	assert(heartbeat_name_is_valid(r->writer));
	version.stamp = wall_ms;
	/* Keep it for at least KEEP_MS, to replace an earlier version that the writer has lost. */
	version.keep_ms = r->expires_ms > wall_ms + KEEP_MS ? r->expires_ms : wall_ms + KEEP_MS;
	/* It must follow all entries of the key, whatever the clock says. */
	for (const struct shared_item *other = first_item(t, r->topic, r->key); other != NULL;
	     other = other->next)
		if (other->record.stamp >= version.stamp)
			version.stamp = next_stamp(other->record.stamp);
	/* It must outlive the current version. */
	if (item != NULL && item->record.keep_ms > version.keep_ms)
		version.keep_ms = item->record.keep_ms;
	item = store(t, &version, item);
	if (victim != NULL)
		shared_table_evict(t, victim);
	/*
	 * Another monitor may hold a version with a higher stamp, which this writer has lost in a
	 * crash. If that arrives, this version is restamped: it gets a still higher stamp. Allow
	 * that once for each monitor. Without a limit, two monitors with the same name would outbid
	 * each other forever.
	 */
	item->restamps_left = SHARED_MONITORS_MAX;
	return item;
}

/*
 * Keep the value of item although another version, r, has arrived. r is either older, or has a
 * higher stamp but predates the value that this process has put. Amend item as necessary, so that
 * it wins over r on all monitors and outlives it.
 */
static enum shared_merge defend(struct shared_table *t, struct shared_item *item,
				const struct shared_record *r)
{
	struct shared_record amended = item->record;
	uint8_t restamps_left = item->restamps_left;

	if (compare_versions(r, &amended) > 0) {
		amended.stamp = next_stamp(r->stamp);
		restamps_left--; /* limits the contest between monitors with the same name */
	} else if (r->keep_ms <= amended.keep_ms) {
		return SHARED_MERGE_KNOWN; /* item already wins over r and outlives it */
	}
	if (r->keep_ms > amended.keep_ms)
		amended.keep_ms = r->keep_ms;
	store(t, &amended, item)->restamps_left = restamps_left;
	return SHARED_MERGE_AMENDED;
}

/* Return whether adding and freeing these numbers of bytes would grow a topic beyond its limit. */
static bool would_exceed(const struct shared_quota *quota, size_t added, size_t freed)
{
	return added > freed && quota->bytes - freed + added > quota->bytes_max;
}

/*
 * keep_ms is the time at which a version is removed. source is the session ID of the monitor that
 * has sent r, to which r need not be sent back.
 */
enum shared_merge shared_table_merge(struct shared_table *t, const struct shared_record *r,
				     uint64_t source, uint64_t wall_ms)
{
	struct shared_record adopted = *r;
	struct shared_quota *quota = &t->topics[r->topic];
	struct shared_item *item = find_version(t, r);
	const struct shared_record *victim = find_victim(t, r);
	const struct shared_record *replaced = item == NULL ? victim : &item->record;

	if (item == NULL && r->keep_ms <= wall_ms) {
		/* It is too old to store. Note its time, in case this clock is ahead. */
		t->dropped_ms = r->keep_ms > t->dropped_ms ? r->keep_ms : t->dropped_ms;
		return SHARED_MERGE_KNOWN;
	}
	/*
	 * Keep the current value if r is not newer, or if this process has put that value and may
	 * still raise its stamp above that of r (restamps_left).
	 */
	if (item != NULL && (item->restamps_left > 0 || compare_versions(r, &item->record) <= 0))
		return defend(t, item, r);
	/* The key has no room for another writer, and r would be the first entry to go. */
	if (victim != NULL && is_evicted_before(t, r, victim)) {
		shared_table_evict(t, r); /* only notes its writer */
		return SHARED_MERGE_KNOWN;
	}
	if (would_exceed(quota, cost_of(r), replaced == NULL ? 0 : cost_of(replaced))) {
		quota->refused_count++;
		return SHARED_MERGE_REFUSED;
	}
	if (victim != NULL)
		shared_table_evict(t, victim);
	/* The new version must outlive the one that it replaces. */
	if (item != NULL && item->record.keep_ms > r->keep_ms) {
		adopted.keep_ms = item->record.keep_ms;
		source = 0; /* it now differs from what was sent, so its source needs it too */
	}
	store(t, &adopted, item)->source = source;
	return SHARED_MERGE_ADOPTED;
}

void shared_table_expire(struct shared_table *t, uint64_t wall_ms)
{
	while (t->removals.count > 0 && timer_heap_first_at(&t->removals) <= wall_ms) {
		struct shared_item *item = (struct shared_item *)timer_heap_first(&t->removals);
		struct tree_node *node = item->key_node;

		if (item->record.keep_ms > t->dropped_ms)
			t->dropped_ms = item->record.keep_ms;
		remove_item(t, item);
		if (node->value == NULL)
			tree_remove(&t->keys, node);
	}
}

void shared_table_forget(struct shared_table *t, uint8_t topic, struct span key)
{
	char room[1 + SHARED_KEY_BYTES];
	struct tree_node *node = tree_find(&t->keys, topic_key(topic, key, room));

	if (node == NULL)
		return;
	while (node->value != NULL)
		remove_item(t, node->value);
	tree_remove(&t->keys, node);
}

const struct shared_item *shared_table_find(const struct shared_table *t, uint8_t topic,
					    struct span key)
{
	return key.len > SHARED_KEY_BYTES ? NULL : first_item(t, topic, key);
}

/* Visit the items of one key. The callback may replace them, so each is looked up afresh. */
static void each_writer(const struct tree_node *node, shared_item_fn *each, void *arg)
{
	char visited_writer[SHARED_NAME_BYTES + 1] = "";

	for (;;) {
		const struct shared_item *item = node->value;

		while (item != NULL && strcmp(item->record.writer.data, visited_writer) <= 0)
			item = item->next;
		if (item == NULL)
			return;
		memcpy(visited_writer, item->record.writer.data, item->record.writer.len + 1);
		each(arg, item);
	}
}

void shared_table_each(const struct shared_table *t, uint8_t topic, struct span prefix,
		       shared_item_fn *each, void *arg)
{
	char room[1 + SHARED_KEY_BYTES];
	struct span start = topic_key(topic, prefix, room);

	for (const struct tree_node *n = tree_first_from(&t->keys, start);
	     n != NULL && span_starts(tree_key(n), start); n = tree_next(n))
		each_writer(n, each, arg);
}

const struct shared_item *shared_table_after(const struct shared_table *t, uint64_t number)
{
	char room[8];
	const struct tree_node *node = tree_first_from(&t->changes, number_key(number + 1, room));

	return node == NULL ? NULL : node->value;
}
