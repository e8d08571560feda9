/*
 * Most calls need only the current state, so there are two snapshots. A small, frequent one holds
 * the current state and is loaded first. The other holds the last thousand revisions, and all later
 * entries are kept with it. It is loaded when the first gives KV_ERR_COMPACTED.
 *
 * Revisions are fencing tokens and must never be issued twice, but a power failure can lose an
 * unsynced commit. Revisions are therefore reserved durably in blocks. After a reboot, the store
 * skips to the end of the last block, as a cluster does when it is restored from a snapshot.
 *
 * The first process to write ends the expired leases, as the leader does in a cluster.
 */
#include "client/local/local_state.h"

#include <errno.h>

#include "base/limit.h"
#include "base/mem.h"
#include "codec/wire_buf.h"
#include "core/kv/lease.h"
#include "core/kv/snapshot.h"
#include "os/clock.h"
#include "os/log.h"
#include "storage/shared_file.h"

#include "base/banned.h"

enum {
	SNAPSHOT_ENTRIES = 32, /* minimum entries between snapshots */
	ENTRY_WORTH = 2048, /* cost of replaying an entry, in snapshot bytes */
	KEPT_REVISIONS = 1000, /* history that can still be read and watched */
	PAST_ENTRIES = 1000, /* entries between snapshots with history */
	SMALL_BYTES = 1 << 20, /* a larger store has a single snapshot, with history */
	PIECE_BYTES = 1 << 20,
	BYTES_MAX = LIMIT_REPLY_BYTES / 2,
	ENDED_AT_ONCE = 500, /* maximum leases expired per transaction */
	LEAST_LEASE_MS = 1000,
	OWNERS_MS = 1000, /* interval between the costly liveness checks of owners */
	RESERVED = 100000, /* revisions per reserved block */
	RESERVED_LEAST = 1000, /* more revisions than one transaction can use */
};

/* --- Reading the log. */

void local_state_invalidate(struct local_state *l)
{
	kv_free(l->kv);
	l->kv = NULL;
	l->applied = l->entry_bytes = 0;
	l->is_damaged = l->has_written = false;
}

/* Load the snapshot at index, and advance its revision by bump. */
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

/* Replay one entry. A gap counts as corruption, because numbers could otherwise be reissued. */
static void apply_old(void *arg, uint64_t index, struct span entry)
{
	struct local_state *l = arg;

	l->is_damaged = l->is_damaged || index != l->applied + 1;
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

/*
 * Detect lost data. After corruption, SQLite may return a consistent log that ends too early or has
 * no header.
 */
static int check_end(struct local_state *l, struct err *err)
{
	if (l->applied > 0 && l->head.reserved == 0 && !l->may_repair)
		return err_set(err, -EBADMSG, "the log header is missing");
	l->is_short = l->is_truncated;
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
		r = err_set(err, -EBADMSG, "a log entry is missing or malformed");
	if (r == -EBADMSG && l->kv != NULL && l->may_repair && (l->is_short || !l->is_checked)) {
		l->is_damaged = false;
		l->is_truncated = true;
		r = 0; /* the entries read so far are intact */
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

/* Apply the entries that other processes have written. */
static int local_state_catch_up(struct local_state *l, struct err *err)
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

/* Compact the history if the store is over its size limit, before any write is rejected. */
static int local_state_make_room(struct local_state *l, struct err *err)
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

/* Write a snapshot that replaces all entries if is_first, and otherwise the second snapshot. */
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

/* Write a snapshot that includes the retained history. */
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

/*
 * Write a snapshot if one is due, so that later processes start quickly. Skip it if the disk has no
 * room for all of it.
 */
static int local_state_save(struct local_state *l, struct err *err)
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

/* Advance the revision by bump. All earlier revisions become compacted. */
static int local_state_bump_revision(struct local_state *l, uint64_t bump, struct err *err)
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

/* --- Leases. */

const struct liveness_lock *local_state_liveness(struct local_state *l)
{
	int fd = l->liveness.fd < 0 ? shared_file_open_marker(l->path) : -1;

	if (fd >= 0)
		liveness_lock_init(&l->liveness, fd);
	return &l->liveness;
}

static bool is_lease(const void *kv, uint64_t id)
{
	return kv_lease_find(kv, id) != NULL;
}

static int find_expired(struct local_state *l, const struct liveness_lock *liveness,
			uint64_t now_ms, struct shared_log_due *due, struct err *err)
{
	struct shared_log_search search = { now_ms, liveness, is_lease, l->kv };

	return shared_log_find_expired(l->log, &search, due, err);
}

/*
 * End the leases that have expired and, if liveness is not NULL, those whose owner has terminated.
 * A lease lasts at least a second, so within a second of a refresh only a known deadline can have
 * passed.
 */
static int expire_leases(struct local_state *l, const struct liveness_lock *liveness,
			 struct err *err)
{
	struct shared_log_due due = { .id = 0 };
	uint64_t now_ms = clock_now_ms();
	int r = 0;

	if (liveness != NULL || now_ms >= l->due_ms || now_ms >= l->refreshed_ms + LEAST_LEASE_MS)
		r = find_expired(l, liveness, now_ms, &due, err);
	for (unsigned count = 0; r == 0 && due.id != 0 && count < ENDED_AT_ONCE; count++) {
		const struct kv_lease *lease = kv_lease_find(l->kv, due.id);
		struct kv_entry entry = { .type = KV_ENTRY_LEASE_EXPIRE, .lease = due.id };

		if (lease != NULL) {
			entry.renewal = lease->renewal;
			r = local_state_write(l, &entry, &l->reply, err);
		}
		if (r == 0)
			r = shared_log_deadline_drop(l->log, due.id, err);
		if (r == 0)
			r = find_expired(l, liveness, now_ms, &due, err);
	}
	return r;
}

/* --- Transactions. */

static uint64_t revision_of(const struct local_state *l)
{
	struct kv_status status;

	kv_status(l->kv, &status);
	return status.revision;
}

static bool has_reserved(const struct local_state *l)
{
	return revision_of(l) + RESERVED_LEAST <= l->head.reserved;
}

/*
 * Reserve more revisions if needed. That must be durable, so an unsynced transaction is restarted
 * as a synced one.
 */
static int reserve(struct local_state *l, bool is_unsynced, struct err *err)
{
	int r = 0;

	if (has_reserved(l))
		return 0;
	if (is_unsynced) {
		rows_end(l->log);
		r = rows_begin(l->log, ROWS_WRITE, err);
		if (r == 0)
			r = local_state_catch_up(l, err);
	}
	return r < 0 || has_reserved(l)
		       ? r
		       : shared_log_reserve(l->log, &l->head, revision_of(l) + RESERVED, err);
}

static int begin_write(struct local_state *l, bool is_unsynced,
		       const struct liveness_lock *liveness, struct err *err)
{
	int r = rows_begin(l->log, is_unsynced ? ROWS_WRITE_NO_SYNC : ROWS_WRITE, err);

	if (r == 0)
		r = local_state_catch_up(l, err);
	if (r == 0)
		r = reserve(l, is_unsynced, err);
	if (r == 0)
		r = expire_leases(l, liveness, err);
	if (r == 0)
		r = local_state_make_room(l, err);
	return r == 0 ? local_state_save(l, err) : r;
}

/* Discard the corrupt tail of the log, and restart the timers of the remaining leases. */
static int truncate_damaged(struct local_state *l, struct err *err)
{
	uint64_t now_ms = clock_now_ms();
	int r = shared_log_truncate(l->log, l->applied, err);

	for (const struct kv_lease *lease = kv_lease_first(l->kv); r == 0 && lease != NULL;
	     lease = kv_lease_next(lease))
		r = shared_log_deadline_set(
			l->log,
			&(struct shared_log_deadline){ .id = lease->id,
						       .at_ms = now_ms + lease->ttl_s * 1000,
						       .span_ms = lease->ttl_s * 1000 },
			err);
	if (r == 0)
		log_warning("%s: recovered %llu changes; numbers may be reissued and "
			    "commands may run again",
			    l->path, (unsigned long long)l->applied);
	l->is_truncated = false;
	return r;
}

/*
 * Recover after a reboot, in a new file, or when commits are missing. Lost unsynced commits cannot
 * have exceeded the reserved revision, so skip to it. If a repair discards synced commits too, skip
 * to the wall-clock time in microseconds, which exceeds any revision ever issued.
 */
static int recover(struct local_state *l, struct err *err)
{
	int r = rows_begin(l->log, ROWS_WRITE, err);
	uint64_t revision, reserved;
	bool is_current;

	if (r == 0)
		r = local_state_catch_up(l, err);
	if (r == 0)
		r = shared_log_is_current_boot(&l->head, err);
	is_current = r > 0;
	if (r == 0 || (is_current && l->is_short)) {
		revision = revision_of(l);
		reserved = l->head.reserved;
		if (l->may_repair && (reserved == 0 || l->is_short))
			reserved = clock_wall_ms() * 1000;
		r = l->may_repair && l->is_short ? truncate_damaged(l, err) : 0;
		if (r == 0 && reserved > revision)
			r = local_state_bump_revision(l, reserved - revision, err);
		if (r == 0 && !is_current)
			r = shared_log_deadlines_restart(l->log, clock_now_ms(), err);
		if (r == 0)
			r = shared_log_reserve(l->log, &l->head, revision_of(l) + RESERVED, err);
		if (r == 0)
			r = rows_commit(l->log, err);
		if (r == 0) {
			l->is_short = l->has_written = false;
		}
	}
	rows_end(l->log); /* another process may have recovered it first */
	return r < 0 ? r : 0;
}

/* Find the next lease deadline. A lease without one would never expire and counts as corruption. */
static int find_due(struct local_state *l, const struct liveness_lock *liveness,
		    struct shared_log_due *due, struct err *err)
{
	struct kv_status status;
	int r;

	if (l->is_short)
		return 0; /* recovery restarts the timers */
	kv_status(l->kv, &status);
	r = find_expired(l, liveness, l->refreshed_ms, due, err);
	if (r == 0 && due->count < status.lease_count)
		r = err_set(err, -EBADMSG, "lease deadlines are missing");
	l->is_short = r == -EBADMSG && l->may_repair;
	return l->is_short ? 0 : r;
}

static int refresh(struct local_state *l, const struct liveness_lock *liveness, struct err *err)
{
	struct shared_log_due due = { .id = 0 };
	int r = rows_begin(l->log, ROWS_READ, err);

	l->refreshed_ms = clock_now_ms();
	if (liveness != NULL)
		l->owners_ms = l->refreshed_ms;
	if (r == 0)
		r = local_state_catch_up(l, err);
	if (r == 0)
		r = find_due(l, liveness, &due, err);
	rows_end(l->log);
	l->due_ms = due.next_ms;
	if (r == 0 && l->is_short)
		return recover(l, err);
	if (r < 0 || due.id == 0)
		return r;
	r = begin_write(l, true, local_state_liveness(l), err);
	if (r == 0)
		r = local_state_commit(l, err);
	rows_end(l->log);
	if (r < 0)
		local_state_invalidate(l);
	return r;
}

/* Add recovery instructions to a corruption error. */
static int explain_damage(const struct local_state *l, int error, struct err *err)
{
	struct err why;

	if (error != -EBADMSG || err == NULL)
		return error;
	why = *err;
	return err_set(err, error,
		       "corrupt: %s; hint: restore its files from a backup, or keep the intact "
		       "part with: dcount list --new-store -s 'local:%s'",
		       why.text, l->path);
}

int local_state_refresh(struct local_state *l, struct err *err)
{
	bool is_due = l->owners_ms == 0 || clock_now_ms() >= l->owners_ms + OWNERS_MS;

	return explain_damage(l, refresh(l, is_due ? local_state_liveness(l) : NULL, err), err);
}

/* Catch up before taking the write lock, to keep the lock's hold time short. */
int local_state_begin(struct local_state *l, bool is_unsynced, struct err *err)
{
	int r = 0;

	if (l->owners_ms == 0 || clock_now_ms() >= l->refreshed_ms + OWNERS_MS)
		r = refresh(l, l->owners_ms == 0 ? local_state_liveness(l) : NULL, err);
	return explain_damage(l, r < 0 ? r : begin_write(l, is_unsynced, NULL, err), err);
}

int local_state_commit(struct local_state *l, struct err *err)
{
	int r = rows_commit(l->log, err);

	l->has_written = false;
	return r;
}

/* --- Opening. */

static int open_log(struct local_state *l, const struct rows_config *config, struct err *err)
{
	int r = rows_open(&l->log, config, err);

	if (r == 0)
		r = rows_begin(l->log, ROWS_READ, err);
	if (r == 0) {
		r = shared_log_head(l->log, &l->head, err);
		rows_end(l->log);
	}
	if (r == 0)
		r = shared_log_is_current_boot(&l->head, err);
	return r == 0 ? recover(l, err) : r < 0 ? r : 0;
}

/* Open the log and check all of it now. If it cannot be repaired, move it aside and start over. */
static int repair(struct local_state *l, const struct rows_config *config, struct err *err)
{
	struct err why;
	int r = open_log(l, config, &why);

	if (r == 0)
		r = refresh(l, NULL, &why);
	if (r != -EBADMSG) {
		if (r < 0 && err != NULL)
			*err = why;
		return r;
	}
	rows_free(l->log);
	l->log = NULL;
	local_state_invalidate(l);
	l->is_checked = false;
	log_warning("%s: %s", l->path, why.text);
	r = shared_file_set_aside(l->path, NULL, err);
	return r < 0 ? r : open_log(l, config, err);
}

int local_state_open(struct local_state *l, const struct rows_config *config, struct err *err)
{
	int r;

	l->path = mem_copy(config->path, strlen(config->path));
	l->may_repair = config->may_replace;
	liveness_lock_init(&l->liveness, -1);
	l->bytes_max = BYTES_MAX;
	kv_reply_init(&l->reply);
	buf_init(&l->entry, LIMIT_REQUEST_BYTES); /* the same limit as in a cluster */
	r = l->may_repair ? repair(l, config, err) : open_log(l, config, err);
	return explain_damage(l, r, err);
}

void local_state_release(struct local_state *l)
{
	kv_free(l->kv);
	kv_reply_release(&l->reply);
	buf_release(&l->entry);
	liveness_lock_release(&l->liveness);
	rows_free(l->log);
	mem_free(l->path);
}
