/*
 * Writes a snapshot of the key-value store in pieces, while the store continues to apply entries.
 *
 * The snapshot must show the store as it was when the snapshot was opened. Leases have no history,
 * so the store copies each lease that changes before the snapshot has reached it. Keys have a
 * history, so their scan only has to skip newer revisions. Compaction in the meantime only hides
 * old versions, and the scan still finds them.
 *
 * The scan's position is just a tree node and an index among that key's versions, because nodes
 * never move, and compaction removes no node while a snapshot is open.
 */
#include "core/kv/snapshot/snapshot.h"

#include "base/assert.h"
#include "base/mem.h"
#include "codec/wire_buf.h"
#include "core/kv/compact.h"
#include "core/kv/lease.h"
#include "core/kv/request/limit.h"
#include "core/kv/snapshot/snapshot_format.h"
#include "core/kv/state.h"

#include "base/banned.h"

static_assert(KV_SNAPSHOT_ROOM_BYTES >= KV_FRAME_BYTES_MAX + LIMIT_KV_KEY_BYTES + 1024,
	      "the extra room must hold a key, a version and the end frame");

struct kv_snapshot {
	struct kv *kv;
	uint64_t revision;
	struct buf head; /* the frames built when the snapshot was opened */
	size_t head_used;
	struct tree_node *node; /* the current key, or NULL after the last */
	size_t version_index; /* index of its next version */
	uint64_t keys, versions; /* written so far */
	bool is_over;
};

static void put_frame(struct wire_writer *w, enum kv_frame kind, size_t size)
{
	assert(size < KV_FRAME_BYTES_MAX);
	wire_put_u32(w, (uint32_t)size + 1);
	wire_put_u8(w, (uint8_t)kind);
}

/* Write the HEAD frame: the store's counters, its oldest queued change, and its hash. */
static void put_head(struct wire_writer *w, const struct kv *kv)
{
	const struct kv_record *oldest_change =
		kv->changes.count == 0 ? NULL : kv_changes_get(&kv->changes, 0);

	put_frame(w, KV_FRAME_HEAD, KV_HEAD_BYTES);
	wire_put_u32(w, KV_SNAPSHOT_FORMAT);
	wire_put_u64(w, kv->applied_index);
	wire_put_u64(w, kv->revision);
	wire_put_u64(w, kv->compact_revision);
	wire_put_u64(w, kv->time_ms);
	wire_put_u64(w, kv->scrub_kept);
	wire_put_u64(w, oldest_change == NULL ? 0 : oldest_change->mod_revision);
	wire_put_u32(w, oldest_change == NULL ? 0 : oldest_change->sub);
	wire_put_u64(w, kv_hash(kv));
}

static void put_watch_floor(struct wire_writer *w, const struct kv *kv)
{
	if (kv->watch_floor == 0)
		return;
	put_frame(w, KV_FRAME_WATCH_FLOOR, KV_WATCH_FLOOR_BYTES);
	wire_put_u64(w, kv->watch_floor);
}

static void put_client_compaction(struct wire_writer *w, const struct kv *kv)
{
	if (kv->client_compaction_ms == 0)
		return;
	put_frame(w, KV_FRAME_CLIENT_COMPACTION, KV_CLIENT_COMPACTION_BYTES);
	wire_put_u64(w, kv->client_compaction_ms);
}

static void put_limit(struct wire_writer *w, const struct kv *kv)
{
	if (kv->work_max == 0)
		return;
	put_frame(w, KV_FRAME_LIMIT, KV_LIMIT_BYTES);
	wire_put_u64(w, kv->work_max);
}

static void put_auth(struct wire_writer *w, const struct kv *kv)
{
	if (kv->auth.revision == 0)
		return;
	put_frame(w, KV_FRAME_AUTH, kv->auth.bytes);
	kv_auth_encode(&kv->auth, w);
}

static void put_ticks(struct wire_writer *w, const struct kv *kv)
{
	if (kv->ticks == 0)
		return;
	put_frame(w, KV_FRAME_TICKS, KV_TICKS_BYTES);
	wire_put_u64(w, kv->ticks);
}

static void put_lease(struct wire_writer *w, const struct kv_lease *l)
{
	/* The frame ends with owner and ticks, but trailing zeros are omitted. */
	size_t optional_size = 0;

	if (l->ticks != 0)
		optional_size = sizeof(l->owner) + sizeof(l->ticks);
	else if (l->owner != 0)
		optional_size = sizeof(l->owner);
	put_frame(w, KV_FRAME_LEASE, KV_LEASE_BYTES + optional_size);
	wire_put_u64(w, l->id);
	wire_put_u64(w, l->ttl_s);
	wire_put_u64(w, l->renewal);
	if (optional_size != 0)
		wire_put_u64(w, l->owner);
	if (l->ticks != 0)
		wire_put_u64(w, l->ticks);
}

struct kv_snapshot *kv_snapshot_open(struct kv *kv)
{
	struct kv_snapshot *s;
	struct wire_writer w;
	int error;

	if (kv->snapshot != NULL)
		return NULL;
	kv_scrub_hidden(kv, SIZE_MAX); /* some are left only if few entries followed the last one */
	s = mem_zalloc(1, sizeof(*s));
	s->kv = kv;
	s->revision = kv->revision;
	s->node = tree_first(&kv->keys);
	buf_init(&s->head, SIZE_MAX - 1); /* bounded by the store's own limits */
	w = wire_buf(&s->head);
	put_head(&w, kv);
	put_watch_floor(&w, kv);
	put_client_compaction(&w, kv);
	put_limit(&w, kv);
	put_auth(&w, kv);
	put_ticks(&w, kv);
	error = wire_end(&w);
	assert(error == 0);
	kv->snapshot = s;
	kv_lease_scan_start(kv);
	return s;
}

/* Opening encodes the users and the state hash, so the key needs to be absent only that long. */
struct kv_snapshot *kv_snapshot_open_backup(struct kv *kv)
{
	size_t size = kv->auth.secret.len;
	char *secret = mem_copy(kv->auth.secret.data, size);
	struct kv_snapshot *s;

	kv_auth_set_secret(kv, SPAN_LITERAL(""));
	s = kv_snapshot_open(kv);
	kv_auth_set_secret(kv, span_of(secret, size));
	mem_free(secret);
	return s;
}

static void put_key(struct wire_writer *w, struct span key)
{
	put_frame(w, KV_FRAME_KEY, key.len);
	wire_put_raw(w, key);
}

static void put_version(struct wire_writer *w, const struct kv_record *record)
{
	put_frame(w, KV_FRAME_VERSION, KV_VERSION_BYTES + (size_t)record->value_size);
	wire_put_u64(w, record->mod_revision);
	wire_put_u32(w, record->sub);
	wire_put_u64(w, record->create_revision);
	wire_put_u64(w, record->version);
	wire_put_u64(w, record->lease);
	wire_put_raw(w, kv_record_value(record));
}

static void put_end(struct wire_writer *w, const struct kv_snapshot *s)
{
	put_frame(w, KV_FRAME_END, KV_END_BYTES);
	wire_put_u64(w, s->keys);
	wire_put_u64(w, s->versions);
}

/* Write the next version, preceded by its key if it is the first. Return false at the end. */
static bool put_next(struct kv_snapshot *s, struct wire_writer *w)
{
	while (s->node != NULL) {
		const struct kv_record *record = kv_history_get(s->node, s->version_index);

		/* Versions are in ascending order, so the rest of this key is too new as well. */
		if (record == NULL || record->mod_revision > s->revision) {
			s->node = tree_next(s->node);
			s->version_index = 0;
			continue;
		}
		if (s->version_index == 0) {
			put_key(w, kv_record_key(record));
			s->keys++;
		}
		put_version(w, record);
		s->versions++;
		s->version_index++;
		return true;
	}
	return false;
}

bool kv_snapshot_read(struct kv_snapshot *s, struct buf *out, size_t wanted)
{
	struct span head = span_from(buf_span(&s->head), s->head_used);
	struct wire_writer w = wire_buf(out);
	struct kv_lease lease;
	int error;

	/* First copy what remains of the frames that were encoded at opening. */
	if (head.len > wanted)
		head.len = wanted;
	wire_put_raw(&w, head);
	s->head_used += head.len;
	while (w.used < wanted && !s->is_over) {
		if (kv_lease_scan_next(s->kv, &lease)) {
			put_lease(&w, &lease);
		} else if (!put_next(s, &w)) {
			put_end(&w, s);
			s->is_over = true;
		}
	}
	error = wire_end(&w);
	assert(error == 0);
	return !s->is_over;
}

void kv_snapshot_close(struct kv_snapshot *s)
{
	if (s == NULL)
		return;
	assert(s->kv->snapshot == s);
	s->kv->snapshot = NULL;
	kv_lease_scan_end(s->kv);
	kv_scrub_hidden(s->kv, s->kv->scrub_step);
	buf_release(&s->head);
	mem_free(s);
}
