/*
 * Restores a key-value store from a snapshot, which is a sequence of frames (snapshot_format.h).
 *
 * Each frame is processed as soon as it is complete, and is checked for anything that would corrupt
 * the data structures. The finished store is then checked with kv_check_invariants, and its hash is
 * compared with the hash in the snapshot's first frame.
 */
#include <errno.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/mem.h"
#include "codec/wire.h"
#include "core/kv/compact.h"
#include "core/kv/lease.h"
#include "core/kv/request/limit.h"
#include "core/kv/snapshot/snapshot.h"
#include "core/kv/snapshot/snapshot_format.h"
#include "core/kv/state.h"
#include "core/kv/work.h"
#include "core/kv/write.h"

#include "base/banned.h"

/* A key that is still to be attached to its lease. */
struct leased_key {
	uint64_t lease;
	const struct tree_node *node;
};

struct kv_restore {
	struct kv *kv;
	struct kv_restore_config config;
	struct buf partial; /* an incomplete frame */
	enum kv_frame last; /* type of the previous frame; 0: none yet */
	const char *broken; /* description of the first error, or NULL */
	uint64_t scrub_kept, first_change_revision, hash; /* from the HEAD frame */
	uint32_t first_change_sub;
	struct tree_node *node; /* the key that is being restored */
	struct kv_record **changes;
	size_t change_count, change_cap;
	struct leased_key *leased;
	size_t leased_count, leased_cap;
	uint64_t keys;
};

/* Most frames are optional. Each set has one frame type, and those that follow if it is omitted. */
enum {
	FROM_LEASE = 1 << KV_FRAME_LEASE | 1 << KV_FRAME_KEY | 1 << KV_FRAME_END,
	FROM_TICKS = 1 << KV_FRAME_TICKS | FROM_LEASE,
	FROM_AUTH = 1 << KV_FRAME_AUTH | FROM_TICKS,
	FROM_LIMIT = 1 << KV_FRAME_LIMIT | FROM_AUTH,
	FROM_CLIENT_COMPACTION = 1 << KV_FRAME_CLIENT_COMPACTION | FROM_LIMIT
};

/* For each frame type, the set of types that may follow it. */
static const unsigned allowed_after[] = {
	[0] = 1 << KV_FRAME_HEAD,
	[KV_FRAME_HEAD] = 1 << KV_FRAME_WATCH_FLOOR | FROM_CLIENT_COMPACTION,
	[KV_FRAME_WATCH_FLOOR] = FROM_CLIENT_COMPACTION,
	[KV_FRAME_CLIENT_COMPACTION] = FROM_LIMIT,
	[KV_FRAME_LIMIT] = FROM_AUTH,
	[KV_FRAME_AUTH] = FROM_TICKS,
	[KV_FRAME_TICKS] = FROM_LEASE,
	[KV_FRAME_LEASE] = FROM_LEASE,
	[KV_FRAME_KEY] = 1 << KV_FRAME_VERSION,
	[KV_FRAME_VERSION] = 1 << KV_FRAME_VERSION | 1 << KV_FRAME_KEY | 1 << KV_FRAME_END,
	[KV_FRAME_END] = 0,
};

struct kv_restore *kv_restore_open(const struct kv_restore_config *config)
{
	struct kv_restore *r = mem_zalloc(1, sizeof(*r));

	r->config = *config;
	r->kv = kv_new();
	buf_init(&r->partial, sizeof(uint32_t) + KV_FRAME_BYTES_MAX);
	return r;
}

void kv_restore_free(struct kv_restore *r)
{
	if (r == NULL)
		return;
	kv_free(r->kv);
	buf_release(&r->partial);
	mem_free(r->changes);
	mem_free(r->leased);
	mem_free(r);
}

/*
 * Read the first frame: the store's counters, the position of its oldest queued change, and the
 * expected hash. Return the reason why the frame is invalid, or NULL.
 */
static const char *read_head(struct kv_restore *r, struct wire *w)
{
	struct kv *kv = r->kv;

	if (wire_u32(w) != KV_SNAPSHOT_FORMAT)
		return "unknown format version";
	kv->applied_index = wire_u64(w);
	kv->revision = wire_u64(w);
	kv->compact_revision = wire_u64(w);
	kv->time_ms = wire_u64(w);
	r->scrub_kept = wire_u64(w); /* changes that compaction has processed but left queued */
	r->first_change_revision = wire_u64(w);
	r->first_change_sub = wire_u32(w); /* its position within that revision */
	r->hash = wire_u64(w);
	/* These are signed in the API and need room to grow. */
	if (kv->revision < 1 || kv->revision > INT64_MAX)
		return "revision out of range";
	if (kv->applied_index > INT64_MAX)
		return "applied index out of range";
	return NULL;
}

static const char *read_watch_floor(struct kv_restore *r, struct wire *w)
{
	uint64_t revision = wire_u64(w);

	if (revision == 0 || revision > r->kv->compact_revision)
		return "watch floor is not a compacted revision";
	kv_set_watch_floor(r->kv, revision);
	return NULL;
}

static const char *read_client_compaction(struct kv_restore *r, struct wire *w)
{
	uint64_t time_ms = wire_u64(w);

	if (time_ms == 0)
		return "time of the last client compaction is zero";
	kv_set_client_compaction(r->kv, time_ms);
	return NULL;
}

static const char *read_limit(struct kv_restore *r, struct wire *w)
{
	uint64_t work_max = wire_u64(w);

	if (work_max == 0)
		return "work limit is zero";
	kv_work_limit(r->kv, work_max);
	return NULL;
}

static const char *read_ticks(struct kv_restore *r, struct wire *w)
{
	uint64_t ticks = wire_u64(w);

	if (ticks == 0 || ticks > r->kv->applied_index)
		return "tick count out of range";
	kv_lease_set_ticks(r->kv, ticks);
	return NULL;
}

/*
 * Read a LEASE frame, and add the lease. Return the reason why the frame is invalid, or NULL.
 *
 * The last two fields, owner and ticks, are optional. The writer omits trailing zeros, so a frame
 * must not end with an optional field that is zero.
 */
static const char *read_lease(struct kv_restore *r, struct wire *w)
{
	const struct tree_node *last = tree_last(&r->kv->leases);
	uint64_t id = wire_u64(w), ttl_s = wire_u64(w), renewal = wire_u64(w);
	bool has_owner = w->left > 0;
	uint64_t owner = has_owner ? wire_u64(w) : 0;
	bool has_ticks = w->left > 0;
	uint64_t ticks = has_ticks ? wire_u64(w) : 0;

	if (last != NULL && id <= ((const struct kv_lease *)last->value)->id)
		return "leases are out of order";
	if (has_ticks && ticks == 0)
		return "lease tick count is zero";
	if (has_owner && !has_ticks && owner == 0)
		return "lease owner is zero";
	if (r->kv->leases.count >= LIMIT_KV_LEASES)
		return "too many leases";
	kv_lease_add(r->kv, id, ttl_s, renewal, owner);
	kv_lease_stamp(r->kv, id, ticks);
	return NULL;
}

/* Note the lease of the current key, now that its newest version is known. */
static const char *end_key(struct kv_restore *r)
{
	const struct kv_record *live = r->node == NULL ? NULL : kv_live(r->node);

	if (live == NULL || live->lease == 0)
		return NULL;
	if (kv_lease_find(r->kv, live->lease) == NULL)
		return "a key refers to a missing lease";
	r->leased = mem_room(r->leased, r->leased_count, &r->leased_cap, sizeof(*r->leased));
	r->leased[r->leased_count++] = (struct leased_key){ live->lease, r->node };
	return NULL;
}

static int compare_leases(const void *a, const void *b)
{
	const struct leased_key *x = a, *y = b;

	return x->lease < y->lease ? -1 : x->lease > y->lease;
}

/* Attach the keys lease by lease, so that each insertion follows a path that is in the cache. */
static void attach_keys(struct kv_restore *r)
{
	if (r->leased_count > 0)
		qsort(r->leased, r->leased_count, sizeof(*r->leased), compare_leases);
	for (size_t i = 0; i < r->leased_count; i++)
		kv_lease_move_key(r->kv, tree_key(r->leased[i].node), 0, r->leased[i].lease);
}

/* Read a KEY frame, which ends the previous key. Return the reason why it is invalid, or NULL. */
static const char *read_key(struct kv_restore *r, struct wire *w)
{
	struct span key = wire_raw(w, w->left);
	const char *broken = end_key(r);

	if (broken != NULL)
		return broken;
	if (key.len == 0 || key.len > LIMIT_KV_KEY_BYTES)
		return "a key is empty or too long";
	if (r->node != NULL && span_compare(key, tree_key(r->node)) <= 0)
		return "keys are out of order";
	r->node = tree_add(&r->kv->keys, key);
	r->keys++;
	return NULL;
}

static void keep_change(struct kv_restore *r, struct kv_record *record)
{
	r->changes = mem_room(r->changes, r->change_count, &r->change_cap, sizeof(*r->changes));
	r->changes[r->change_count++] = record;
}

/* Return true if a version belongs in the queue of changes, whose start the HEAD frame gives. */
static bool is_queued_change(const struct kv_restore *r, const struct kv_record *record)
{
	if (r->first_change_revision == 0)
		return false; /* the queue is empty, as it is after a revision bump */
	if (record->mod_revision > r->first_change_revision)
		return true;
	return record->mod_revision == r->first_change_revision &&
	       record->sub >= r->first_change_sub;
}

/*
 * Read a VERSION frame, and append it to the current key's history. Return the reason why the frame
 * is invalid, or NULL.
 */
static const char *read_version(struct kv_restore *r, struct wire *w)
{
	const struct kv_record *before = kv_history_newest(r->node);
	struct kv_record fields = { .node = r->node }, *record;
	struct span value;

	fields.mod_revision = wire_u64(w);
	fields.sub = wire_u32(w);
	fields.create_revision = wire_u64(w);
	fields.version = wire_u64(w);
	fields.lease = wire_u64(w);
	if (wire_error(w) < 0)
		return "truncated version";
	value = wire_raw(w, w->left);
	if (before != NULL && fields.mod_revision <= before->mod_revision)
		return "a key's versions are out of order";
	record = kv_record_new(&fields, value);
	kv_write_record(r->kv, record);
	if (is_queued_change(r, record))
		keep_change(r, record);
	return NULL;
}

static const char *read_end(struct kv_restore *r, struct wire *w)
{
	uint64_t keys = wire_u64(w), versions = wire_u64(w);
	const char *broken;

	if (keys != r->keys || versions != r->kv->record_count)
		return "key or version count mismatch";
	broken = end_key(r);
	if (broken == NULL)
		attach_keys(r);
	return broken;
}

/* Return true if kind is a known frame type that may follow the last frame. */
static bool may_follow(const struct kv_restore *r, uint8_t kind)
{
	return kind <= KV_FRAME_TICKS && (allowed_after[r->last] >> kind & 1) != 0;
}

/* Process one complete frame, without its size prefix. Return why it is invalid, or NULL. */
static const char *read_frame(struct kv_restore *r, struct span frame)
{
	struct wire w = wire_reader(frame);
	uint8_t kind = wire_u8(&w);
	const char *broken = NULL;

	if (!may_follow(r, kind))
		return "unexpected frame type";
	r->last = (enum kv_frame)kind;
	switch (r->last) {
	case KV_FRAME_HEAD:
		broken = read_head(r, &w);
		break;
	case KV_FRAME_WATCH_FLOOR:
		broken = read_watch_floor(r, &w);
		break;
	case KV_FRAME_CLIENT_COMPACTION:
		broken = read_client_compaction(r, &w);
		break;
	case KV_FRAME_LIMIT:
		broken = read_limit(r, &w);
		break;
	case KV_FRAME_AUTH:
		broken = kv_auth_decode(r->kv, &w) ? NULL : "malformed users and roles";
		break;
	case KV_FRAME_TICKS:
		broken = read_ticks(r, &w);
		break;
	case KV_FRAME_LEASE:
		broken = read_lease(r, &w);
		break;
	case KV_FRAME_KEY:
		broken = read_key(r, &w);
		break;
	case KV_FRAME_VERSION:
		broken = read_version(r, &w);
		break;
	case KV_FRAME_END:
		broken = read_end(r, &w);
		break;
	}
	if (broken == NULL && wire_done(&w) < 0)
		broken = "wrong frame size";
	return broken;
}

/* Process and consume the first frame in *bytes. Return false if it is incomplete or invalid. */
static bool consume_frame(struct kv_restore *r, struct span *bytes)
{
	struct wire w = wire_reader(*bytes);
	size_t size = wire_u32(&w);
	struct span with_prefix;

	if (wire_error(&w) < 0)
		return false; /* the size prefix is incomplete */
	if (size > KV_FRAME_BYTES_MAX) {
		r->broken = "frame too large";
		return false;
	}
	if (size > w.left)
		return false; /* the rest of the frame has not arrived yet */
	with_prefix = span_of(bytes->data, sizeof(uint32_t) + size);
	r->broken = read_frame(r, span_from(with_prefix, sizeof(uint32_t)));
	*bytes = span_from(*bytes, sizeof(uint32_t) + size);
	return r->broken == NULL;
}

/* Return how many more bytes are needed to complete the size prefix or, after that, the frame. */
static size_t missing_bytes(struct span partial)
{
	struct wire w = wire_reader(partial);
	size_t size = wire_u32(&w);

	if (wire_error(&w) < 0)
		return sizeof(uint32_t) - partial.len;
	assert(size >= w.left);
	return size - w.left;
}

/* Move bytes into the incomplete frame. Return true if that completed a valid frame. */
static bool fill_partial(struct kv_restore *r, struct span *bytes)
{
	size_t size = missing_bytes(buf_span(&r->partial));
	struct span joined;
	int error;

	if (size > bytes->len)
		size = bytes->len;
	buf_add(&r->partial, span_of(bytes->data, size));
	error = buf_error(&r->partial);
	assert(error == 0);
	*bytes = span_from(*bytes, size);
	joined = buf_span(&r->partial);
	if (!consume_frame(r, &joined))
		return false;
	buf_reset(&r->partial);
	return true;
}

/*
 * A frame may be split across calls, so r->partial holds the start of an incomplete one. The
 * helpers advance bytes, and set r->broken to the reason if a frame is invalid.
 */
int kv_restore_add(struct kv_restore *r, struct span bytes, struct err *err)
{
	/* First complete the frame that an earlier call has left incomplete. */
	while (r->broken == NULL && r->partial.size > 0 && bytes.len > 0)
		if (fill_partial(r, &bytes))
			break;
	/* Then process the complete frames in place, and keep the rest for the next call. */
	while (r->broken == NULL && r->partial.size == 0 && consume_frame(r, &bytes))
		;
	if (r->broken == NULL)
		buf_add(&r->partial, bytes);
	if (r->broken == NULL && buf_error(&r->partial) < 0)
		r->broken = "frame too large";
	if (r->broken != NULL)
		return err_set(err, -EBADMSG, "invalid snapshot: %s", r->broken);
	return 0;
}

static int compare_changes(const void *a, const void *b)
{
	const struct kv_record *x = *(struct kv_record *const *)a,
			       *y = *(struct kv_record *const *)b;

	if (x->mod_revision != y->mod_revision)
		return x->mod_revision < y->mod_revision ? -1 : 1;
	return x->sub < y->sub ? -1 : x->sub > y->sub;
}

/*
 * Sort the restored changes into the store's queue, and check them against the HEAD frame. That
 * frame gives the first change's revision and position (sub), and the number of changes that
 * compaction has processed but left queued (scrub_kept). Return why they are invalid, or NULL.
 */
static const char *finish_changes(struct kv_restore *r)
{
	const struct kv_record *first;

	if (r->scrub_kept > r->change_count)
		return "kept change count exceeds the number of changes";
	r->kv->scrub_kept = r->scrub_kept;
	if (r->change_count == 0) {
		bool is_change_expected = r->first_change_revision != 0 || r->first_change_sub != 0;

		return is_change_expected ? "changes are missing" : NULL;
	}
	qsort(r->changes, r->change_count, sizeof(*r->changes), compare_changes);
	first = r->changes[0];
	if (first->mod_revision != r->first_change_revision || first->sub != r->first_change_sub)
		return "first change does not match the header";
	for (size_t i = 0; i < r->change_count; i++)
		kv_changes_push(&r->kv->changes, r->changes[i]);
	return NULL;
}

/* Complete the store after its last frame, and verify it. Return why it is invalid, or NULL. */
static const char *finish(struct kv_restore *r)
{
	const char *broken;

	if (r->last != KV_FRAME_END || r->partial.size > 0)
		return "unexpected end of data";
	broken = finish_changes(r);
	if (broken == NULL)
		broken = kv_check_invariants(r->kv);
	if (broken == NULL && !r->config.ignores_hash && kv_hash(r->kv) != r->hash)
		broken = "hash mismatch";
	return broken;
}

int kv_restore_end(struct kv_restore *r, struct kv **out, struct err *err)
{
	if (r->broken == NULL)
		r->broken = finish(r);
	if (r->broken != NULL)
		return err_set(err, -EBADMSG, "invalid snapshot: %s", r->broken);
	*out = r->kv;
	r->kv = NULL;
	r->broken = "already restored";
	return 0;
}
