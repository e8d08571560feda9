/*
 * Encodes, parses and reads the entries of a lock's queue in a store, and decides which entries
 * hold the lock and which are waiting.
 */
#include "client/recipes/lock_queue.h"

#include <inttypes.h>

#include "base/limit.h"
#include "base/mem.h"
#include "base/num.h"
#include "client/pages.h"
#include "codec/hex.h"
#include "core/kv/request/limit.h"

#include "base/banned.h"

/* The fields of an entry's value, in their stored order. */
enum {
	FIELD_MODE,
	FIELD_SLOTS,
	FIELD_KIND,
	FIELD_HOST,
	FIELD_PID,
	FIELD_SECONDS,
	FIELD_COMMAND,
	FIELD_COUNT
};

bool lock_name_is_valid(const char *name)
{
	size_t size = strlen(name);

	for (size_t i = 0; i < size; i++)
		if ((unsigned char)name[i] < 0x20 || name[i] == 0x7f)
			return false;
	return size > 0 && size <= LIMIT_NAME_BYTES;
}

/*
 * Parse the key of an entry or a marker, and return false if it is malformed. Set the lock's name
 * and, for a marker, has_failed and the token. An entry's ID only makes its key unique.
 */
static bool parse_key(struct span key, struct lock_entry *out)
{
	struct span rest = span_from(key, strlen(LOCK_PREFIX));
	size_t tab = span_find(rest, '\t');
	uint64_t id;

	out->key = key;
	out->name = span_of(rest.data, tab);
	rest = span_from(rest, tab + 1);
	out->has_failed = span_starts(rest, SPAN_LITERAL(LOCK_MARKER));
	if (out->has_failed)
		rest = span_from(rest, strlen(LOCK_MARKER));
	if (tab == 0)
		return false; /* the name is empty */
	if (rest.len != 2 * sizeof(id) || hex_number(rest, &id) < 0)
		return false; /* the rest is not 16 hexadecimal digits */
	if (out->has_failed)
		out->token = id;
	return true;
}

bool lock_entry_parse(const struct kv_item *item, struct lock_entry *out)
{
	struct span rest = item->value, fields[FIELD_COUNT];
	uint64_t mode, kind;

	*out = (struct lock_entry){ .token = item->create_revision, .lease = item->lease };
	if (!parse_key(item->key, out))
		return false;
	for (size_t i = 0; i < FIELD_COUNT; i++)
		if (!span_cut(&rest, '\t', &fields[i]))
			return false;
	/* has_failed is set for a marker. Its holder confirms a failure by writing it again. */
	out->is_confirmed = out->has_failed && item->version > 1;
	out->host = fields[FIELD_HOST];
	out->command = fields[FIELD_COMMAND];
	if (num_parse(fields[FIELD_MODE], LOCK_EXCLUSIVE, LOCK_SLOTS, &mode) < 0 ||
	    num_parse(fields[FIELD_SLOTS], 0, UINT64_MAX, &out->slots) < 0 ||
	    num_parse(fields[FIELD_KIND], LOCK_RUNS, LOCK_STUCK, &kind) < 0 ||
	    num_parse(fields[FIELD_PID], 0, UINT64_MAX, &out->pid) < 0 ||
	    num_parse(fields[FIELD_SECONDS], 0, UINT64_MAX, &out->since_s) < 0)
		return false;
	out->mode = (enum lock_mode)mode;
	out->kind = (enum lock_kind)kind;
	return true;
}

void lock_entry_write(const struct lock_entry *entry, struct buf *out)
{
	buf_addf(out, "%d\t%" PRIu64 "\t%d\t%.*s\t%" PRIu64 "\t%" PRIu64 "\t", (int)entry->mode,
		 entry->slots, (int)entry->kind, (int)entry->host.len, entry->host.data, entry->pid,
		 entry->since_s);
	for (size_t i = 0; i < entry->command.len; i++)
		buf_add_char(out, (unsigned char)entry->command.data[i] < 0x20
					  ? ' '
					  : entry->command.data[i]);
}

void lock_marker_key(const char *name, uint64_t token, struct buf *out)
{
	buf_addf(out, LOCK_PREFIX "%s\t" LOCK_MARKER "%016" PRIx64, name, token);
}

size_t lock_entry_blockers(const struct lock_entry *entry, const struct lock_predecessors *before)
{
	size_t exclusive = before->counts[LOCK_EXCLUSIVE], shared = before->counts[LOCK_SHARED];
	size_t slots = before->counts[LOCK_SLOTS];

	switch (entry->mode) {
	case LOCK_EXCLUSIVE:
		return exclusive + shared + slots;
	case LOCK_SHARED:
		return exclusive + slots;
	case LOCK_SLOTS:
		return exclusive + shared + (slots < entry->slots ? 0 : slots - entry->slots + 1);
	}
	return exclusive;
}

/* A marker sorts directly after the entry of its holder. */
static int by_name_and_token(const void *a, const void *b)
{
	const struct lock_entry *p = a, *q = b;
	int r = span_compare(p->name, q->name);

	if (r != 0)
		return r;
	if (p->token != q->token)
		return p->token < q->token ? -1 : 1;
	return p->has_failed - q->has_failed;
}

/* Set is_holder in the entries, which are sorted by lock name and then by token. */
static void find_holders(struct lock_entry *entries, size_t count)
{
	struct lock_predecessors before = { { 0 } };

	for (size_t i = 0; i < count; i++) {
		if (i == 0 || !span_equal(entries[i].name, entries[i - 1].name))
			before = (struct lock_predecessors){ { 0 } };
		if (entries[i].has_failed)
			continue;
		entries[i].is_holder = lock_entry_blockers(&entries[i], &before) == 0;
		before.counts[entries[i].mode]++;
	}
}

/* Remove the unconfirmed markers of holders that are still queued, and return the new count. */
static size_t drop_running_markers(struct lock_entry *entries, size_t count)
{
	size_t kept = 0;

	for (size_t i = 0; i < count; i++) {
		/* A marker (has_failed) sorts directly after its holder's entry, if any. */
		bool is_running = entries[i].has_failed && !entries[i].is_confirmed && kept > 0 &&
				  entries[kept - 1].token == entries[i].token &&
				  span_equal(entries[kept - 1].name, entries[i].name);

		if (!is_running)
			entries[kept++] = entries[i];
	}
	return kept;
}

static void parse_entries(const struct kv_reply *reply, struct lock_entry **out, size_t *count_out)
{
	*out = mem_zalloc(reply->item_count + 1, sizeof((*out)[0]));
	*count_out = 0;
	for (size_t i = 0; i < reply->item_count; i++)
		if (lock_entry_parse(&reply->items[i], &(*out)[*count_out]))
			++*count_out;
	qsort(*out, *count_out, sizeof((*out)[0]), by_name_and_token);
	*count_out = drop_running_markers(*out, *count_out);
	find_holders(*out, *count_out);
}

enum store_result lock_queue_read(struct store *s, const char *name, struct kv_reply *reply,
				  struct lock_entry **out, size_t *count_out, struct err *err)
{
	struct buf prefix = BUF_INIT(LIMIT_KV_KEY_BYTES), end = BUF_INIT(LIMIT_KV_KEY_BYTES);
	struct kv_op op = { .type = KV_OP_RANGE };
	enum store_result result;

	buf_addf(&prefix, LOCK_PREFIX "%s\t", name);
	op.range.keys = store_prefix(buf_span(&prefix), &end);
	result = store_run_op(s, op, reply, err);
	buf_release(&prefix);
	buf_release(&end);
	if (result == STORE_DONE)
		parse_entries(reply, out, count_out);
	return result;
}

enum store_result lock_queue_read_all(struct store *s, struct arena *arena, struct lock_entry **out,
				      size_t *count_out, struct err *err)
{
	struct buf end = BUF_INIT(LIMIT_KV_KEY_BYTES);
	struct kv_keys keys = store_prefix(SPAN_LITERAL(LOCK_PREFIX), &end);
	enum store_result result;
	struct kv_reply all;

	kv_reply_init(&all);
	result = pages_read_all(s, keys, arena, &all, err);
	if (result == STORE_DONE)
		parse_entries(&all, out, count_out);
	kv_reply_release(&all);
	buf_release(&end);
	return result;
}
