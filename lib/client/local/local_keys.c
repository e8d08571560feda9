/*
 * Reads and writes the table rows that hold a local: store's keys, their past versions and the
 * history of changes.
 *
 * When a key is replaced or deleted, its old version moves to a separate range of rows
 * (LOCAL_PAST), so a read of current keys never has to skip old versions. A large value is stored
 * outside its row, in a blob that stays in place when the row moves, so deleting a key needs little
 * disk space.
 *
 * Each change also adds a row to the history, which refers to the version that the change replaced.
 * Trimming the history deletes both of these rows, starting with the oldest change.
 */
#include "client/local/local_keys.h"

#include <errno.h>
#include <string.h>

#include "base/limit.h"
#include "base/mem.h"
#include "codec/wire.h"
#include "core/kv/request/limit.h"

#include "base/banned.h"

enum {
	INLINE_BYTES = 176, /* a key and value of this size need no overflow page */
	VERSION_BYTES = 64 + INLINE_BYTES,
	FLAG_EPHEMERAL = 1,
	FLAG_BLOB = 2,
	CHANGE_HEAD_BYTES = 29,
	CHANGE_COST = 128, /* approximate size of a change's two rows, without key and value */
	KEPT_REVISIONS = 10000,
	KEPT_BYTES = 64 << 20,
	KEPT_MS = 3600 * 1000,
	TRIM_BATCH = 16 /* revisions that are trimmed together, because they share pages */
};

static int fail_malformed(struct err *err)
{
	return err_set(err, -EBADMSG, "a row is malformed");
}

/* --- Row formats. */

static void encode_version(struct wire_writer *w, const struct local_version *v)
{
	wire_put_u8(w, (uint8_t)((v->is_ephemeral ? FLAG_EPHEMERAL : 0) |
				 (v->blob != 0 ? FLAG_BLOB : 0)));
	wire_put_u64(w, v->item.create_revision);
	wire_put_u64(w, v->item.mod_revision);
	wire_put_u64(w, v->item.version);
	wire_put_u64(w, v->item.lease);
	wire_put_u32(w, (uint32_t)v->value_size);
	if (v->blob != 0)
		wire_put_u64(w, v->blob);
	else
		wire_put_raw(w, v->item.value);
}

/* Decode a version of `key`. Its value is either in the row or in a blob. Return 0 or -EBADMSG. */
static int decode_version(struct wire *w, struct span key, struct local_version *v, struct err *err)
{
	uint8_t flags = wire_u8(w);
	bool has_blob = (flags & FLAG_BLOB) != 0;

	*v = (struct local_version){ .item.key = key, .is_ephemeral = flags & FLAG_EPHEMERAL };
	v->item.create_revision = wire_u64(w);
	v->item.mod_revision = wire_u64(w);
	v->item.version = wire_u64(w);
	v->item.lease = wire_u64(w);
	v->value_size = wire_u32(w);
	v->blob = has_blob ? wire_u64(w) : 0;
	v->item.value = has_blob ? span_of("", 0) : wire_raw(w, v->value_size);
	if (wire_done(w) < 0 || v->value_size > (has_blob ? LIMIT_KV_ENTRY_BYTES : INLINE_BYTES))
		return fail_malformed(err);
	return 0;
}

/*
 * Start the row key of a key's past versions. A zero byte becomes 0 255 and 0 0 ends the key, so
 * the rows are in key order although a revision follows.
 */
static void start_past_key(struct local_state *l, struct span key)
{
	struct buf *b = local_state_key(l, LOCAL_PAST);

	for (size_t zero; (zero = span_find(key, '\0')) < key.len; key = span_from(key, zero + 1)) {
		buf_add(b, span_of(key.data, zero + 1));
		buf_add_char(b, (char)UINT8_MAX);
	}
	buf_add(b, key);
	buf_add(b, SPAN_LITERAL("\0\0"));
}

/*
 * Extract the key from the row key of a past version, and append it to out. In the row key, the
 * bytes 0 255 stand for a zero byte, and 0 0 ends the key.
 */
static int parse_past_key(struct span row_key, struct buf *out, struct err *err)
{
	struct span rest = span_from(row_key, 1); /* skip the row's kind */

	/* Go from one zero byte to the next, as long as another byte follows it. */
	for (size_t zero; (zero = span_find(rest, '\0')) + 1 < rest.len;
	     rest = span_from(rest, zero + 2)) {
		uint8_t next = (uint8_t)rest.data[zero + 1];
		size_t kept_zeros = next != 0 ? 1 : 0; /* the zero that ends the key is dropped */

		buf_add(out, span_of(rest.data, zero + kept_zeros));
		if (next == 0 && out->size > 0 && buf_error(out) == 0)
			return 0; /* the key is complete, and neither empty nor too long */
		if (next != UINT8_MAX)
			break; /* an invalid escape, or an empty or overlong key */
	}
	return fail_malformed(err);
}

/* --- Reading. */

struct local_scan local_scan_of(struct local_state *l, struct kv_keys keys, uint64_t revision,
				enum rows_direction direction)
{
	return (struct local_scan){ .state = l,
				    .keys = keys,
				    .revision = revision,
				    .direction = keys.end.len == 0 ? ROWS_FORWARD : direction,
				    .key = BUF_INIT(LIMIT_KV_KEY_BYTES),
				    .row = BUF_INIT(VERSION_BYTES),
				    .past_key = BUF_INIT(LIMIT_KV_KEY_BYTES) };
}

void local_scan_release(struct local_scan *s)
{
	buf_release(&s->key);
	buf_release(&s->row);
	buf_release(&s->past_key);
}

/*
 * Find the row of the scan's next current version, which may be outside the range. Return 1, or 0
 * if there is none.
 */
static int find_current(struct local_scan *s, struct rows_entry *row, struct err *err)
{
	struct local_state *l = s->state;
	struct buf *b;
	int r;

	/*
	 * A scan of the present (revision 0) can continue from the table's cursor, unless
	 * access_count shows that another access has moved it. Otherwise, build a row key and seek
	 * it.
	 */
	if (s->is_started && s->revision == 0 && s->access_count == l->access_count)
		return local_state_next(l, LOCAL_KEY, row, err);
	b = local_state_key(l, LOCAL_KEY);
	if (s->is_started) {
		/* Resume after the last key. Going forward, its successor is KEY + "\0". */
		buf_add(b, buf_span(&s->key));
		if (s->direction == ROWS_FORWARD)
			buf_add_char(b, '\0');
	} else if (s->direction == ROWS_FORWARD) {
		buf_add(b, s->keys.key); /* start at the beginning of the range */
	} else if (!span_equal(s->keys.end, SPAN_LITERAL("\0"))) {
		buf_add(b, s->keys.end); /* backward: start at the end of the range */
	} else {
		/* Backward, and the range has no end: start above the highest possible key. */
		memset(buf_room(b, LIMIT_KV_KEY_BYTES + 1), UINT8_MAX, LIMIT_KV_KEY_BYTES + 1);
		buf_commit(b, LIMIT_KV_KEY_BYTES + 1);
	}
	r = local_state_seek(l, s->direction, row, err);
	s->access_count = l->access_count;
	return r;
}

/* Make `key` the scan's current key. Return -EBADMSG if it is invalid or out of order. */
static int move_to(struct local_scan *s, struct span key, struct err *err)
{
	int order = span_compare(key, buf_span(&s->key));

	/* A damaged index must not send the scan in circles. */
	if (s->is_started && (s->direction == ROWS_FORWARD ? order <= 0 : order >= 0))
		return fail_malformed(err);
	s->is_started = true;
	buf_reset(&s->key);
	buf_add(&s->key, key);
	return key.len == 0 || buf_error(&s->key) < 0 ? fail_malformed(err) : 0;
}

/* Set s->version from a copy of its encoding. Return 1. */
static int load_version(struct local_scan *s, struct span bytes, struct err *err)
{
	struct wire w;
	int r;

	buf_reset(&s->row);
	buf_add(&s->row, bytes);
	w = wire_reader(buf_span(&s->row));
	r = decode_version(&w, buf_span(&s->key), &s->version, err);
	return r < 0 ? r : 1;
}

static int next_current(struct local_scan *s, struct err *err)
{
	struct rows_entry row;
	int r = find_current(s, &row, err);

	if (r <= 0 || !kv_keys_contain(&s->keys, span_from(row.key, 1)))
		return r < 0 ? r : 0;
	r = move_to(s, span_from(row.key, 1), err);
	return r < 0 ? r : load_version(s, row.value, err);
}

/* Set past_key to the first key with past versions that the scan has not reached. */
static int find_past_key(struct local_scan *s, struct err *err)
{
	struct rows_entry row;
	int r;

	start_past_key(s->state, s->is_started ? buf_span(&s->key) : s->keys.key);
	if (s->is_started)
		local_state_key_number(s->state, UINT64_MAX);
	buf_reset(&s->past_key);
	r = local_state_seek(s->state, ROWS_FORWARD, &row, err);
	return r <= 0 ? r : parse_past_key(row.key, &s->past_key, err);
}

/* Load the past version of s->key that was current at s->revision. Return 1, or 0 if none was. */
static int load_past(struct local_scan *s, struct err *err)
{
	struct local_state *l = s->state;
	struct rows_entry row;
	uint64_t replaced_revision;
	size_t prefix_size;
	struct wire w;
	int r;

	/* Find the last past version of this key that was written up to s->revision. */
	start_past_key(l, buf_span(&s->key));
	prefix_size = l->row_key.size;
	local_state_key_number(l, s->revision + 1);
	r = local_state_seek(l, ROWS_BACKWARD, &row, err);
	if (r <= 0 || !span_starts(row.key, span_of(l->row_key.data, prefix_size)))
		return r < 0 ? r : 0; /* an error, or this key has no such version */
	w = wire_reader(row.value);
	replaced_revision = wire_u64(&w); /* it precedes the encoded version */
	if (replaced_revision <= s->revision) /* it was already gone by then */
		return wire_error(&w) < 0 ? fail_malformed(err) : 0;
	return load_version(s, span_from(row.value, sizeof(uint64_t)), err);
}

/*
 * Advance a scan at an old revision by one key. Such a scan merges two sorted sequences: the keys
 * that have a current version, and those that have past versions, of which s->past_key is the next.
 *
 * Return 1 and set s->version if the key existed at s->revision, or else 0. Set *is_over at the end
 * of the range.
 */
static int step_at_revision(struct local_scan *s, bool *is_over, struct err *err)
{
	struct span past_key = buf_span(&s->past_key); /* empty: there are no more */
	struct span key = past_key;
	struct rows_entry row;
	int r = find_current(s, &row, err);
	int found = 0;
	/*
	 * The next key is the smaller one of the two sequences. has_current is set if that is the
	 * key of `row`, which follows one byte for the row's kind.
	 */
	bool has_current = r > 0 && (key.len == 0 || span_compare(span_from(row.key, 1), key) <= 0);

	if (has_current)
		key = span_from(row.key, 1);
	/* Stop after an error, when both sequences are exhausted, or beyond the range. */
	*is_over = r < 0 || (!has_current && key.len == 0) || !kv_keys_end_after(&s->keys, key);
	if (*is_over)
		return r < 0 ? r : 0;
	r = move_to(s, key, err);
	if (r == 0 && has_current) {
		/* The current version counts if it had been written by s->revision. */
		r = load_version(s, row.value, err);
		found = r > 0 && s->version.item.mod_revision <= s->revision;
	}
	if (r < 0)
		return r;
	if (!span_equal(past_key, buf_span(&s->key)))
		return found; /* this key has no past versions */
	if (found == 0) /* there is no current version, or it is too new */
		found = load_past(s, err);
	if (found < 0)
		return found;
	r = find_past_key(s, err); /* for the next step */
	return r < 0 ? r : found;
}

int local_scan_next(struct local_scan *s, struct err *err)
{
	bool is_over = false;
	int r;

	if (s->is_started && s->keys.end.len == 0)
		return 0; /* the range is a single key */
	if (s->revision == 0)
		return next_current(s, err);
	/* At an old revision, skip the keys that did not exist then, for which r is 0. */
	r = s->is_started ? 0 : find_past_key(s, err);
	while (r == 0 && !is_over)
		r = step_at_revision(s, &is_over, err);
	return r;
}

int local_keys_value(struct local_state *l, const struct local_version *v, struct buf *out,
		     struct err *err)
{
	size_t start = out->size;
	int r = 0;

	if (v->blob != 0)
		r = rows_get(l->rows, (int64_t)v->blob, out, err);
	else
		buf_add(out, v->item.value);
	if (r == -EMSGSIZE || (r == 0 && out->size - start != v->value_size))
		return err_set(err, -EBADMSG, "a value is missing or has the wrong size");
	return r;
}

int local_keys_item(struct local_state *l, const struct local_version *v, bool is_key_only,
		    struct kv_item *out, struct err *err)
{
	size_t key_size = v->item.key.len;
	size_t size = key_size + (is_key_only ? 0 : v->value_size);
	struct buf copy = BUF_INIT(size);
	struct span bytes;
	int r;

	if (l->reply.bytes + size > LIMIT_REPLY_BYTES)
		return -E2BIG;
	(void)buf_room(&copy, size); /* allocate once */
	buf_add(&copy, v->item.key);
	r = is_key_only ? 0 : local_keys_value(l, v, &copy, err);
	/* l->reply owns the copy from here on, even after a failure. */
	bytes = local_memory_add(&l->reply, buf_detach(&copy, NULL), size);
	if (r < 0)
		return r;
	*out = v->item;
	out->key = span_of(bytes.data, key_size);
	out->value = span_from(bytes, key_size);
	return 0;
}

/* --- Writing. */

static uint64_t cost_of(const struct local_change *change)
{
	return CHANGE_COST + 2 * change->key.len + change->before_size;
}

static int add_past(struct local_state *l, const struct local_version *v, struct err *err)
{
	char room[VERSION_BYTES];
	struct wire_writer w = wire_writer(room, sizeof(room));

	wire_put_u64(&w, l->head.revision + 1);
	encode_version(&w, v);
	start_past_key(l, v->item.key);
	local_state_key_number(l, v->item.mod_revision);
	return local_state_set(l, span_of(room, w.used), err);
}

/*
 * Add a change of `key` to the history of the revision in progress. If the change replaces a
 * version (`before` is not NULL), keep that as a past version.
 */
static int add_change(struct local_state *l, struct span key, const struct local_version *before,
		      bool is_deletion, struct err *err)
{
	struct local_change change = { .key = key };
	char *room = mem_alloc(CHANGE_HEAD_BYTES + key.len);
	struct wire_writer w = wire_writer(room, CHANGE_HEAD_BYTES + key.len);
	int r = 0;

	if (before != NULL) {
		change.before_revision = before->item.mod_revision;
		change.before_blob = before->blob;
		change.before_size = before->value_size;
		r = add_past(l, before, err);
	}
	wire_put_bool(&w, is_deletion);
	wire_put_u64(&w, change.before_revision);
	wire_put_u64(&w, change.before_blob);
	wire_put_u32(&w, (uint32_t)change.before_size);
	wire_put_u64(&w, l->now_ms);
	wire_put_raw(&w, key);
	/* The row key is the revision in progress, and the change's number within it. */
	(void)local_state_key(l, LOCAL_CHANGE);
	local_state_key_number(l, l->head.revision + 1);
	local_state_key_number(l, l->change_count++);
	if (r == 0)
		r = local_state_set(l, span_of(room, w.used), err);
	l->head.history_bytes += cost_of(&change);
	l->added_bytes += cost_of(&change);
	mem_free(room);
	return r;
}

static void start_attachment_key(struct local_state *l, uint64_t lease, struct span key)
{
	struct buf *b = local_state_key(l, LOCAL_LEASE);

	local_state_key_number(l, lease);
	buf_add(b, key);
}

/* Move a key from one lease to another. Either may be 0. */
static int move_to_lease(struct local_state *l, struct span key, uint64_t from, uint64_t to,
			 struct err *err)
{
	int r = 0;

	if (from != to && from != 0) {
		start_attachment_key(l, from, key);
		r = local_state_remove(l, err);
	}
	if (from != to && to != 0 && r == 0) {
		start_attachment_key(l, to, key);
		r = local_state_set(l, span_of("", 0), err);
	}
	return r;
}

/* Write v as the current version of its key, and move the key from old_lease to v's lease. */
static int write_version(struct local_state *l, struct local_version v, uint64_t old_lease,
			 struct err *err)
{
	char room[VERSION_BYTES];
	struct wire_writer w = wire_writer(room, sizeof(room));
	int r = move_to_lease(l, v.item.key, old_lease, v.item.lease, err);

	v.value_size = v.item.value.len;
	v.blob = 0;
	/* A large value goes into a blob, unless the number of the blob would be as long. */
	if (v.value_size > sizeof(v.blob) && v.item.key.len + v.value_size > INLINE_BYTES)
		v.blob = ++l->head.blob_count;
	if (r == 0 && v.blob != 0)
		r = rows_put(l->rows, (int64_t)v.blob, v.item.value, err);
	encode_version(&w, &v);
	buf_add(local_state_key(l, LOCAL_KEY), v.item.key);
	return r < 0 ? r : local_state_set(l, span_of(room, w.used), err);
}

int local_keys_put(struct local_state *l, const struct local_version *before,
		   struct local_version after, struct err *err)
{
	struct kv_item *item = &after.item;
	int r = add_change(l, item->key, before, false, err);

	item->mod_revision = l->head.revision + 1;
	item->create_revision = before == NULL ? item->mod_revision : before->item.create_revision;
	item->version = before == NULL ? 1 : before->item.version + 1;
	return r < 0 ? r : write_version(l, after, before == NULL ? 0 : before->item.lease, err);
}

int local_keys_delete(struct local_state *l, const struct local_version *before, struct err *err)
{
	int r = add_change(l, before->item.key, before, true, err);

	if (r == 0)
		r = move_to_lease(l, before->item.key, before->item.lease, 0, err);
	buf_add(local_state_key(l, LOCAL_KEY), before->item.key);
	return r < 0 ? r : local_state_remove(l, err);
}

int local_keys_restore(struct local_state *l, struct local_version v, struct err *err)
{
	return write_version(l, v, 0, err);
}

/* --- The history. */

/* Decode and validate a row of the history. Return 1 or -EBADMSG. */
static int decode_change(const struct local_state *l, const struct rows_entry *row,
			 struct local_change *out, struct err *err)
{
	struct wire key = wire_reader(span_from(row->key, 1)); /* after the row's kind */
	struct wire w = wire_reader(row->value);

	out->revision = wire_u64(&key);
	out->number = wire_u64(&key);
	out->is_deletion = wire_bool(&w);
	out->before_revision = wire_u64(&w);
	out->before_blob = wire_u64(&w);
	out->before_size = wire_u32(&w);
	out->made_ms = wire_u64(&w);
	if (wire_done(&key) < 0 || wire_error(&w) < 0)
		return fail_malformed(err);
	if (out->revision > l->head.revision || out->number > LOCAL_NUMBER_MAX)
		return fail_malformed(err);
	if (out->before_revision >= out->revision)
		return fail_malformed(err); /* a change can replace only an older version */
	out->key = span_from(row->value, CHANGE_HEAD_BYTES);
	return out->key.len == 0 || out->key.len > LIMIT_KV_KEY_BYTES ? fail_malformed(err) : 1;
}

int local_keys_first_change(struct local_state *l, uint64_t revision, uint64_t number,
			    struct local_change *out, struct err *err)
{
	struct rows_entry row;
	int r;

	(void)local_state_key(l, LOCAL_CHANGE);
	local_state_key_number(l, revision);
	local_state_key_number(l, number);
	r = local_state_seek(l, ROWS_FORWARD, &row, err);
	return r <= 0 ? r : decode_change(l, &row, out, err);
}

int local_keys_next_change(struct local_state *l, struct local_change *out, struct err *err)
{
	struct rows_entry row;
	int r = local_state_next(l, LOCAL_CHANGE, &row, err);

	return r <= 0 ? r : decode_change(l, &row, out, err);
}

int local_keys_written_at(struct local_state *l, struct span key, uint64_t revision,
			  struct kv_item *out, struct err *err)
{
	const bool is_key_only = false;
	struct local_scan s = local_scan_of(l, (struct kv_keys){ .key = key }, 0, ROWS_FORWARD);
	int r = local_scan_next(&s, err); /* 1 if the key has a current version */

	s.revision = revision;
	if (r == 0) {
		/* The key has been deleted since. Position the scan at it, for load_past. */
		r = move_to(&s, key, err);
		if (r == 0)
			r = load_past(&s, err);
	} else if (r > 0 && s.version.item.mod_revision != revision) {
		r = load_past(&s, err); /* the key has been overwritten since */
	}
	if (r == 0)
		r = err_set(err, -EBADMSG, "a past version of a key is missing");
	if (r > 0)
		r = local_keys_item(l, &s.version, is_key_only, out, err);
	local_scan_release(&s);
	return r;
}

/*
 * Delete a change from the history, with the past version that it replaced and that version's blob.
 */
static int drop_change(struct local_state *l, const struct local_change *change, struct err *err)
{
	uint64_t cost = cost_of(change);
	int r = 0;

	l->head.history_bytes -= cost < l->head.history_bytes ? cost : l->head.history_bytes;
	/* history_count counts revisions, so only the first change of one lowers it. */
	if (change->number == 0 && l->head.history_count > 0)
		l->head.history_count--;
	if (change->before_revision != 0) { /* 0: the change created the key */
		start_past_key(l, change->key);
		local_state_key_number(l, change->before_revision);
		r = local_state_remove(l, err);
	}
	if (r == 0 && change->before_blob != 0)
		r = rows_delete(l->rows, (int64_t)change->before_blob, err);
	(void)local_state_key(l, LOCAL_CHANGE);
	local_state_key_number(l, change->revision);
	local_state_key_number(l, change->number);
	return r < 0 ? r : local_state_remove(l, err);
}

int local_keys_trim(struct local_state *l, uint64_t bytes, struct err *err)
{
	struct local_head *head = &l->head;
	/* Start only when a whole batch is in excess, and then trim down to KEPT_REVISIONS. */
	uint64_t count_max = KEPT_REVISIONS + TRIM_BATCH;
	uint64_t dropped_bytes = 0;
	struct local_change change;
	int r;

	/*
	 * Each iteration looks at the oldest change that is left. head->compacted is the oldest
	 * revision that may still be read, and head->trimmed the newest one of which a change has
	 * been deleted.
	 */
	while ((r = local_keys_first_change(l, 0, 0, &change, err)) > 0) {
		bool is_excess = head->history_count > count_max ||
				 head->history_bytes > KEPT_BYTES ||
				 change.made_ms + KEPT_MS < l->now_ms;
		/* It was compacted, or a part of its revision is already deleted. */
		bool is_obsolete =
			change.revision < head->compacted || change.revision <= head->trimmed;
		/* The changes of the latest revision are kept even if they exceed a limit. */
		bool must_compact = is_excess && change.revision != head->revision;

		if (!is_obsolete && !must_compact)
			return 0;
		if (dropped_bytes >= bytes)
			return 1; /* more is left for another call */
		/* This revision stays readable, because a read needs only the later changes. */
		if (change.revision > head->trimmed)
			head->trimmed = change.revision;
		if (change.revision > head->compacted)
			head->compacted = change.revision;
		count_max = KEPT_REVISIONS;
		dropped_bytes += cost_of(&change);
		r = drop_change(l, &change, err);
		if (r < 0)
			break;
	}
	return r;
}
