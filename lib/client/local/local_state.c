/*
 * Most calls need the current state, not old revisions. So there are two snapshots: a small one of
 * the current state, which is made often and which a process reads first, and one with the last
 * thousand revisions and all entries after it. If the first is not enough (KV_ERR_COMPACTED), the
 * state is read again from the second.
 */
#include "client/local/local_state.h"

#include <errno.h>

#include "base/limit.h"
#include "codec/hash/xxh.h"
#include "codec/wire_buf.h"
#include "core/kv/snapshot.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	SNAPSHOT_ENTRIES = 32, /* at least so many behind the last one */
	ENTRY_WORTH = 2048, /* an entry takes as long as so many bytes of a snapshot */
	KEPT_REVISIONS = 1000, /* that can still be read and watched */
	PAST_ENTRIES = 1000, /* behind the snapshot that has them */
	SMALL_BYTES = 1 << 20, /* a larger store has one snapshot, with all in it */
	PIECE_BYTES = 1 << 20
};

/* --- Reading on. */

void local_state_invalidate(struct local_state *l)
{
	kv_free(l->kv);
	l->kv = NULL;
	l->applied = l->entry_bytes = 0;
	l->is_damaged = l->has_written = false;
}

/* `bump` is for a state that leaps. */
static int restore(struct local_state *l, uint64_t index, uint64_t bump, struct err *err)
{
	struct kv_restore_config config = { .revision_bump = bump };
	struct buf bytes = BUF_INIT(LIMIT_REPLY_BYTES);
	struct kv_restore *restore;
	int r = shared_log_load(l->log, index, &bytes, err);

	if (r == 0) {
		restore = kv_restore_open(&config);
		r = kv_restore_add(restore, buf_span(&bytes), err);
		if (r == 0)
			r = kv_restore_end(restore, &l->kv, err);
		kv_restore_free(restore);
	}
	l->applied = index;
	l->saved_bytes = bytes.size;
	buf_release(&bytes);
	return r;
}

/* Without one of them numbers would be given out again. */
static void apply_old(void *arg, uint64_t index, struct span entry)
{
	struct local_state *l = arg;

	l->is_damaged = l->is_damaged || index != l->applied + 1 ||
			(!l->is_checked && index == l->mark.synced && l->mark.sum != 0 &&
			 l->mark.sum != xxh64(entry, 0));
	if (l->is_damaged)
		return;
	l->reply.is_discarded = true;
	kv_apply(l->kv, index, entry, &l->reply);
	l->reply.is_discarded = false;
	l->applied = index;
	l->entry_bytes += entry.len;
	l->is_damaged = l->reply.error == KV_ERR_MALFORMED;
	if (l->reply.error == KV_ERR_COMPACTED && !l->has_history)
		l->needs_history = true;
}

/* What SQLite gives after damage looks whole, but ends too early, or lacks its head. */
static int check_end(struct local_state *l, struct err *err)
{
	if (l->applied > 0 && l->head.reserved == 0 && !l->may_repair)
		return err_set(err, -EBADMSG, "its head is missing");
	if (l->applied < l->mark.synced && !l->may_repair)
		return err_set(err, -EBADMSG, "its last %llu changes are missing",
			       (unsigned long long)(l->mark.synced - l->applied));
	l->is_short = l->is_truncated || l->applied < l->mark.last;
	l->is_checked = true;
	return 0;
}

static int read_entries(struct local_state *l, struct err *err)
{
	int r = shared_log_head(l->log, &l->head, err);

	if (r == 0 && (l->kv == NULL || l->head.first > l->applied)) {
		uint64_t index = l->needs_history ? l->head.first : l->head.last;

		local_state_invalidate(l);
		l->has_history = index == l->head.first;
		if (index > 0)
			r = restore(l, index, 0, err);
		else
			l->kv = kv_new();
	}
	if (r == 0)
		r = shared_log_read(l->log, l->applied + 1, apply_old, l, err);
	if (r == 0 && l->is_damaged)
		r = err_set(err, -EBADMSG, "a change is missing, or is none");
	if (r == -EBADMSG && l->kv != NULL && l->may_repair && (l->is_short || !l->is_checked)) {
		l->is_damaged = false;
		l->is_truncated = true;
		r = 0; /* what is there up to now is whole */
	}
	if (r == 0 && !l->is_checked)
		r = check_end(l, err);
	if (r < 0)
		local_state_invalidate(l);
	return r;
}

bool local_state_request_history(struct local_state *l)
{
	if (l->has_history)
		return false;
	local_state_invalidate(l);
	l->needs_history = true;
	return true;
}

int local_state_catch_up(struct local_state *l, struct err *err)
{
	int r = read_entries(l, err);

	return r == 0 && l->needs_history && local_state_request_history(l) ? read_entries(l, err)
									    : r;
}

/* --- Writing. */

static bool adds_data(const struct kv_entry *entry)
{
	for (size_t i = 0; entry->type == KV_ENTRY_WRITE && i < entry->program.op_count; i++)
		if (entry->program.ops[i].type == KV_OP_PUT)
			return true;
	return false;
}

int local_state_write(struct local_state *l, struct kv_entry *entry, struct kv_reply *reply,
		      struct err *err)
{
	struct kv_status status;
	struct wire_writer w;
	int r;

	kv_status(l->kv, &status);
	if (status.bytes > l->bytes_max && adds_data(entry))
		return -EDQUOT;
	entry->time_ms = clock_now_ms();
	buf_reset(&l->entry);
	w = wire_buf(&l->entry);
	kv_entry_encode(entry, &w);
	if (wire_end(&w) < 0)
		return -EMSGSIZE;
	r = adds_data(entry) ? rows_reserve_space(l->log, l->entry.size, err) : 0;
	if (r < 0)
		return r;
	kv_apply(l->kv, l->applied + 1, buf_span(&l->entry), reply);
	if (reply->error == KV_ERR_COMPACTED && local_state_request_history(l)) {
		r = local_state_catch_up(l, err);
		if (r < 0)
			return r;
		kv_apply(l->kv, l->applied + 1, buf_span(&l->entry), reply);
	}
	l->applied++;
	l->has_written = true;
	l->entry_bytes += l->entry.size;
	return shared_log_append(l->log, l->applied, buf_span(&l->entry), err);
}

int local_state_make_room(struct local_state *l, struct err *err)
{
	struct kv_status status;
	int r = 0;

	kv_status(l->kv, &status);
	while (r == 0 && status.bytes > l->bytes_max &&
	       (status.revision > status.compact_revision || status.scrub_left > 0)) {
		struct kv_entry entry = { .type = KV_ENTRY_NOOP };

		if (status.revision > status.compact_revision) {
			entry.type = KV_ENTRY_COMPACT;
			entry.revision = status.revision;
		}
		r = local_state_write(l, &entry, &l->reply, err);
		kv_status(l->kv, &status);
	}
	return r;
}

/* --- Snapshots. */

/* The state takes the place of all entries, or of those behind the first snapshot. */
static int write_snapshot(struct local_state *l, bool is_first, struct err *err)
{
	struct buf bytes = BUF_INIT(LIMIT_REPLY_BYTES);
	struct kv_snapshot *snapshot = kv_snapshot_open(l->kv);
	int r;

	while (kv_snapshot_read(snapshot, &bytes, PIECE_BYTES))
		;
	kv_snapshot_close(snapshot);
	r = buf_error(&bytes) < 0 ? err_set(err, -EDQUOT, "the store is full")
				  : shared_log_save(l->log, &l->head, l->applied, buf_span(&bytes),
						    is_first, err);
	l->saved_bytes = bytes.size;
	l->entry_bytes = 0;
	buf_release(&bytes);
	return r;
}

/* With the past that is kept. */
static int save_all(struct local_state *l, struct err *err)
{
	struct kv_entry entry = { .type = KV_ENTRY_COMPACT };
	struct kv_status status;
	int r = local_state_request_history(l) ? local_state_catch_up(l, err) : 0;

	if (r == 0)
		r = local_state_make_room(l, err);
	if (r < 0)
		return r;
	kv_status(l->kv, &status);
	entry.revision = status.revision > KEPT_REVISIONS ? status.revision - KEPT_REVISIONS : 0;
	if (entry.revision > status.compact_revision)
		r = local_state_write(l, &entry, &l->reply, err);
	return r < 0 ? r : write_snapshot(l, true, err);
}

int local_state_save(struct local_state *l, struct err *err)
{
	uint64_t count = l->applied - l->head.last;

	if (count < SNAPSHOT_ENTRIES || l->entry_bytes + count * ENTRY_WORTH < l->saved_bytes ||
	    rows_reserve_space(l->log, l->saved_bytes + l->entry_bytes, NULL) < 0)
		return 0;
	if (l->head.first == 0 || l->applied - l->head.first >= PAST_ENTRIES ||
	    l->saved_bytes + l->entry_bytes > SMALL_BYTES)
		return save_all(l, err);
	kv_discard_history(l->kv);
	l->has_history = l->needs_history = false;
	return write_snapshot(l, false, err);
}

int local_state_bump_revision(struct local_state *l, uint64_t bump, struct err *err)
{
	int r = write_snapshot(l, true, err);
	struct kv_status status;

	if (r == 0) {
		kv_free(l->kv);
		l->kv = NULL;
		r = restore(l, l->applied, bump, err);
	}
	if (r < 0)
		return r;
	kv_status(l->kv, &status);
	l->applied = status.applied_index;
	return write_snapshot(l, true, err);
}
