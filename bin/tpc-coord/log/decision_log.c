/*
 * Replays, appends to and compacts a coordinator's decision log, and looks up decisions in it.
 *
 * Each record is an entry of the write-ahead log (storage/wal). The record type and the transaction
 * number are stored in two fields that the WAL writes twice, `kind` and `epoch`. A decision
 * therefore survives even if the body of its record is corrupt.
 *
 * The decision log also has epochs of its own: each process that opens the log and begins a
 * transaction starts a new epoch. The epoch is part of the IDs that participants store for their
 * prepared work. If a participant shows an epoch that the log has not reached, the log is an old
 * copy. These rules apply:
 *
 * - Opening a log that has no unfinished transactions needs no sync. The new epoch is itself a
 *   record, which becomes durable with the first record that is synced, or when the log is closed.
 *   A power failure that loses the epoch record also loses all other records of that epoch, and the
 *   next process reuses the number.
 * - If there are unfinished transactions, the log is synced before recovery acts on them. No
 *   participant can therefore be more than one epoch ahead of the durable log.
 * - A process that begins no transaction does not use up an epoch. Otherwise, an old copy of the
 *   log would catch up with the participants merely by being opened.
 *
 * The "table" holds in memory the transactions that are not archived. Most finished transactions
 * move from there to the archive (archive.h). A compaction shortens the log by copying the records
 * that are still needed to its end. The archive's "horizon" is the time up to which expired
 * decisions may have been dropped.
 *
 * A log has a "gap" while it is stale, when it first finds itself in a copy of its directory, and
 * when it drops a damaged archive file. It never rolls back an orphan that began before its latest
 * gap ended, whatever that orphan's retention.
 */
#include "bin/tpc-coord/log/decision_log.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/num.h"
#include "base/path.h"
#include "codec/wire.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "storage/data_directory.h"
#include "storage/wal.h"
#include "bin/tpc-coord/participant/identity.h"

#include "base/banned.h"

struct waiter {
	struct waiter *next;
	uint64_t record; /* number of the WAL record that must become durable */
	bool is_written; /* the log had not failed before the write */
	decision_log_fn *call;
	void *arg;
};

struct kept_record {
	struct txn_log_record record;
	char *body; /* the copy to which the record points */
	bool is_good;
};

enum {
	STATE_BYTES = 57 + IDENTITY_BYTES,
	PEEK_ATTEMPTS = 100,
	RECORD_BYTES = 128, /* overhead of a record, excluding its body */
	SEGMENT_BYTES = 1 << 20, /* small, because every call replays whole segments */
	COMPACT_BYTES = 1 << 20 /* minimum amount written between compactions */
};

struct decision_log {
	struct loop *loop;
	struct data_directory directory;
	struct wal *wal;
	struct txn_table table;
	struct archive archive;
	struct timelines timelines;
	struct txn_table
		found; /* the last result of decision_log_find, if it came from the archive */
	uint64_t archived_index; /* index of the last entry that added to the archive */
	uint64_t deletable_below; /* lower archive files expired before the last compaction */
	uint64_t damaged_epoch; /* latest epoch in which a transaction was discarded as damaged */
	uint64_t epoch; /* latest epoch that had a transaction */
	bool is_stale; /* see decision_log_set_stale */
	char identity[IDENTITY_BYTES]; /* of the directory; empty if it is unknown */
	bool has_new_epoch; /* the epoch record is not covered by a sync yet */
	uint64_t index; /* index of the last entry */
	uint64_t base; /* entries up to this index were copied or are obsolete */
	uint64_t bytes_since_compaction;
	uint64_t compact_at_bytes; /* compact when bytes_since_compaction exceeds this */
	bool is_compacting;
	bool has_new_file; /* a new WAL file needs a sync before it can survive a crash */
	uint32_t epoch_transactions; /* begun in `epoch`; 0: the next one starts a new epoch */
	struct decision_log_health health;
	bool keeps_records; /* for the caller of decision_log_peek */
	struct kept_record *kept;
	size_t kept_count, kept_cap;
	int error;
	struct wal_sync sync;
	uint64_t sync_us; /* duration of that sync; written by the thread that runs it */
	struct metrics_histogram syncs;
	struct wal_maintenance maintenance;
	struct waiter *first_waiter, **last_waiter; /* ordered by record number */
	struct loop_timer *failure_timer; /* notifies the waiters after a failure */
};

/* Whether there is more to know about this finished transaction than the archive would retain. */
static bool is_irregular(const struct txn_entry *t)
{
	for (uint32_t i = 0; i < t->description.count; i++)
		if (t->answers[i] >= TXN_HEURISTIC_COMMIT)
			return true;
	return t->reason != NULL || txn_entry_is_outcome_unknown(t);
}

/* Return whether this finished transaction need no longer be kept. */
static bool is_retention_over(const struct txn_entry *t, uint64_t now_ms)
{
	return t->ended_ms + t->description.retain_ms < now_ms;
}

static void clear_found(struct decision_log *l)
{
	txn_table_release(&l->found);
	txn_table_init(&l->found);
}

static uint64_t epoch_of(const struct txn_entry *t)
{
	return t->number >> 32;
}

/* Remove a finished transaction from the table, and retain its name and its commit. */
static void archive_transaction(struct decision_log *l, struct txn_entry *t)
{
	/* A damaged transaction cannot be archived, so remember that its epoch is incomplete. */
	if (t->is_damaged && epoch_of(t) > l->damaged_epoch)
		l->damaged_epoch = epoch_of(t);
	/* An unnamed abort needs no entry: a missing decision means abort, except before a gap. */
	if (!t->is_damaged && (t->last == TXN_RECORD_COMMIT || t->description.is_named ||
			       t->description.begun_ms / 1000 < l->archive.complete_from_s))
		archive_add(&l->archive, t);
	if (!t->is_damaged && txn_table_find_gid(&l->found, t->description.gid) != NULL)
		clear_found(l); /* the cached lookup has an earlier attempt with this name */
	l->archived_index = l->index;
	txn_table_remove(&l->table, t);
}

static void keep_record(struct decision_log *l, const struct txn_log_record *r, bool is_good)
{
	struct kept_record kept = { *r, mem_copy(r->body.data, r->body.len), is_good };

	kept.record.body.data = kept.body;
	l->kept = mem_room(l->kept, l->kept_count, &l->kept_cap, sizeof(kept));
	l->kept[l->kept_count++] = kept;
}

/*
 * Update the state in memory with a record that was just written or replayed. A transaction that
 * the record finishes normally moves from the table to the archive.
 */
static void apply(struct decision_log *l, const struct txn_log_record *r)
{
	bool is_good = txn_table_apply(&l->table, r);
	struct txn_entry *t;

	if (r->kind == TXN_LOG_TIMELINE) /* the table ignores this kind */
		is_good = timelines_apply(&l->timelines, r->body);
	l->health.damaged += !is_good;
	if (l->keeps_records)
		keep_record(l, r, is_good);
	t = txn_table_find(&l->table, r->number);
	if (t == NULL)
		return;
	if (r->kind == TXN_RECORD_END || r->kind == TXN_RECORD_MIXED)
		timelines_add_commits(&l->timelines, t);
	/* The archive would drop details such as a heuristic outcome or an operator's reason. */
	if (txn_entry_is_complete(t) && !is_irregular(t))
		archive_transaction(l, t);
}

/*
 * Restore the fields that write_state has saved.
 *
 * `base` is the index of the last entry before the latest compaction. Entries up to base are
 * obsolete, but are still replayed if their files have not been deleted yet. They must then neither
 * count toward the next compaction nor be archived a second time.
 */
static void replay_state(struct decision_log *l, struct span body)
{
	struct wire w = wire_reader(body);
	uint64_t base = wire_u64(&w), damaged_epoch;
	struct span identity;

	if (base > l->base)
		l->bytes_since_compaction = 0; /* this record ends a compaction */
	/*
	 * If only obsolete entries have added transactions to the archive in memory, the compaction
	 * has already written those to an archive file.
	 */
	if (l->archived_index <= base)
		archive_discard_pending(&l->archive);
	l->base = base;
	l->epoch = wire_u64(&w);
	l->is_stale = wire_u8(&w) != 0;
	l->archive.first = wire_u64(&w);
	l->archive.next = wire_u64(&w);
	archive_raise_horizon(&l->archive, wire_u64(&w));
	damaged_epoch = wire_u64(&w);
	if (damaged_epoch > l->damaged_epoch)
		l->damaged_epoch = damaged_epoch;
	l->archive.complete_from_s = wire_u64(&w);
	/* 1.0.0-rc.12 lacks that field. At a gap, it set the horizon TXN_RETAIN_MS ahead. */
	if (wire_error(&w) < 0 && l->archive.horizon_s > TXN_RETAIN_MS / 1000)
		archive_note_gap(&l->archive, l->archive.horizon_s - TXN_RETAIN_MS / 1000);
	identity = wire_raw(&w, IDENTITY_BYTES); /* empty in a shorter record */
	(void)snprintf(l->identity, sizeof(l->identity), "%.*s", (int)identity.len, identity.data);
	l->bytes_since_compaction += RECORD_BYTES;
}

/* Apply one record of the WAL while the log is opened: a saved state, or a transaction's record. */
static void replay(void *arg, const struct wal_record *record)
{
	struct decision_log *l = arg;
	struct txn_log_record r = { .kind = record->kind,
				    .number = record->epoch,
				    .is_lost = record->is_lost,
				    .body = record->body };

	if (record->type == WAL_STATE)
		replay_state(l, record->body);
	if (record->type != WAL_ENTRY)
		return;
	l->bytes_since_compaction += RECORD_BYTES + record->body.len;
	if (record->index > l->index)
		l->index = record->index;
	apply(l, &r);
}

/* Notify the waiters for records up to `durable`, or all waiters if the log has failed. */
static void call_waiters(struct decision_log *l, uint64_t durable)
{
	while (l->first_waiter != NULL && (l->error < 0 || l->first_waiter->record <= durable)) {
		struct waiter *w = l->first_waiter;

		l->first_waiter = w->next;
		if (l->first_waiter == NULL)
			l->last_waiter = &l->first_waiter;
		if (l->error == 0)
			w->call(w->arg, DECISION_LOG_DURABLE);
		else
			w->call(w->arg,
				w->is_written ? DECISION_LOG_UNKNOWN : DECISION_LOG_NOT_WRITTEN);
		mem_free(w);
	}
}

static void fail_waiters(void *arg)
{
	call_waiters(arg, 0);
}

static void run_sync(void *arg)
{
	struct decision_log *l = arg;
	uint64_t start_us = clock_now_us();

	wal_sync_run(&l->sync);
	l->sync_us = clock_now_us() - start_us;
}

static void start_sync(struct decision_log *l);

static void end_sync(void *arg)
{
	struct decision_log *l = arg;
	int r = wal_sync_end(l->wal, &l->sync);

	metrics_observe(&l->syncs, l->sync_us);
	if (r < 0 && l->error == 0)
		l->error = r;
	call_waiters(l, l->sync.number);
	start_sync(l);
}

/* Start a sync unless one is running. Records that arrive meanwhile share the next sync. */
static void start_sync(struct decision_log *l)
{
	if (l->error < 0)
		return;
	if (l->first_waiter == NULL && !l->has_new_file)
		return; /* no waiter and no new file needs a sync */
	if (!wal_sync_start(l->wal, &l->sync))
		return;
	l->has_new_file = l->has_new_epoch = false;
	loop_work(l->loop, run_sync, end_sync, l);
}

static void run_maintenance(void *arg)
{
	struct decision_log *l = arg;

	wal_maintenance_run(&l->maintenance);
}

static void end_maintenance(void *arg)
{
	struct decision_log *l = arg;

	wal_maintenance_end(l->wal, &l->maintenance);
}

/*
 * Append a record to the WAL, without a sync. Return false if the log has failed, now or earlier.
 */
static bool append(struct decision_log *l, const struct txn_log_record *record)
{
	struct wal_record r = { .type = WAL_ENTRY,
				.kind = record->kind,
				.index = l->index + 1,
				.epoch = record->number,
				.body = record->body };
	uint64_t segment_bytes = wal_bytes(l->wal);

	if (l->error == 0)
		l->error = wal_append(l->wal, &r, 1);
	if (l->error < 0)
		return false;
	/* The total size of the segments changes when the WAL starts a new file. */
	l->has_new_file |= wal_bytes(l->wal) != segment_bytes;
	l->index++;
	l->bytes_since_compaction += RECORD_BYTES + record->body.len;
	return true;
}

static void add_waiter(struct decision_log *l, bool is_written, decision_log_fn *call, void *arg)
{
	struct waiter *w = mem_alloc(sizeof(*w));

	*w = (struct waiter){
		.record = wal_last(l->wal), .is_written = is_written, .call = call, .arg = arg
	};
	*l->last_waiter = w;
	l->last_waiter = &w->next;
	if (l->error < 0)
		loop_timer_set(l->failure_timer, loop_now_ms(l->loop));
	start_sync(l);
}

/* --- Compaction: rewrite the records that are still needed, then delete the old files. */

static void copy_record(void *arg, const struct txn_log_record *record)
{
	(void)append(arg, record); /* an error is kept in l->error */
}

/* Delete the old files once the copies are durable. */
static void trim(void *arg, enum decision_log_result result)
{
	struct decision_log *l = arg;

	l->is_compacting = false;
	if (result != DECISION_LOG_DURABLE)
		return;
	wal_trim(l->wal, l->base);
	archive_delete_before(&l->archive, l->deletable_below);
}

/* A damaged transaction prevents compaction, so that an operator can examine its records. */
static bool has_damage(const struct decision_log *l)
{
	for (struct txn_entry *t = txn_table_first(&l->table); t != NULL; t = txn_table_next(t))
		if (t->is_damaged)
			return true;
	return false;
}

/* Append the state of the log that is not about one transaction; replay_state reads it back. */
static void write_state(struct decision_log *l)
{
	uint8_t room[STATE_BYTES];
	struct wire_writer w = wire_writer(room, sizeof(room));
	struct wal_record state = { .type = WAL_STATE, .body = span_of(room, sizeof(room)) };
	uint64_t segment_bytes = wal_bytes(l->wal);

	wire_put_u64(&w, l->base);
	wire_put_u64(&w, l->epoch);
	wire_put_u8(&w, l->is_stale);
	wire_put_u64(&w, l->archive.first);
	wire_put_u64(&w, l->archive.next);
	wire_put_u64(&w, l->archive.horizon_s);
	wire_put_u64(&w, l->damaged_epoch);
	wire_put_u64(&w, l->archive.complete_from_s);
	wire_put_raw(&w, span_of(l->identity, sizeof(l->identity)));
	if (l->error == 0)
		l->error = wal_append(l->wal, &state, 1);
	/* The total size of the segments changes when the WAL starts a new file. */
	l->has_new_file |= wal_bytes(l->wal) != segment_bytes;
}

/*
 * Shorten the log: flush the finished transactions to the archive, and append a copy of every
 * record that is still needed. Once the copies are durable, trim deletes the old files.
 */
static void compact(struct decision_log *l)
{
	uint64_t now_ms = clock_wall_ms(), last_old_index = l->index;
	struct txn_entry *next;

	l->bytes_since_compaction = 0; /* from here on, it measures the copies */
	if (archive_flush(&l->archive) < 0)
		return; /* the log keeps the decisions until the next attempt */
	/* Delete only files that expired earlier. A reader may expect those that expire now. */
	l->deletable_below = l->archive.first;
	archive_expire(&l->archive, now_ms / 1000);
	txn_table_copy_participants(&l->table, copy_record, l);
	for (struct txn_entry *t = txn_table_first(&l->table); t != NULL; t = next) {
		const struct txn_description *d = &t->description;

		next = txn_table_next(t);
		if (txn_entry_is_complete(t) && is_retention_over(t, now_ms)) {
			/* Its retention period is over: drop it, and note that it is gone. */
			archive_raise_horizon(&l->archive,
					      txn_description_branch(d, 0, 0).expires_s);
			txn_table_remove(&l->table, t);
		} else {
			txn_entry_copy(t, copy_record, l);
		}
	}
	timelines_copy(&l->timelines, copy_record, l);
	/* The more had to be copied, the later the next compaction comes. */
	l->compact_at_bytes = COMPACT_BYTES + 2 * l->bytes_since_compaction;
	l->bytes_since_compaction = 0;
	l->base = last_old_index;
	write_state(l);
	l->is_compacting = true;
	add_waiter(l, /* is_written */ true, trim, l);
}

static bool is_compaction_due(const struct decision_log *l)
{
	return l->bytes_since_compaction > l->compact_at_bytes && !l->is_compacting &&
	       !has_damage(l);
}

void decision_log_write(struct decision_log *l, const struct txn_log_record *record,
			decision_log_fn *on_durable, void *arg)
{
	/* Unless the log has already failed, even a failed write may reach the disk. */
	bool may_be_written = l->error == 0;

	if (append(l, record))
		apply(l, record);
	if (on_durable != NULL)
		add_waiter(l, may_be_written, on_durable, arg);
	else if (l->has_new_file)
		start_sync(l); /* a new file survives a crash only after a sync */
	if (l->error == 0 && is_compaction_due(l))
		compact(l);
	if (l->error == 0 && wal_maintenance_start(l->wal, &l->maintenance))
		loop_work(l->loop, run_maintenance, end_maintenance, l);
}

static void on_blocking_write(void *arg, enum decision_log_result result)
{
	(void)result; /* any failure has set the log's error */
	loop_stop(arg);
}

int decision_log_write_blocking(struct decision_log *l, const struct txn_log_record *record)
{
	decision_log_write(l, record, on_blocking_write, l->loop);
	loop_run(l->loop);
	return l->error;
}

void decision_log_sync(struct decision_log *l, decision_log_fn *on_durable, void *arg)
{
	add_waiter(l, l->error == 0, on_durable, arg);
}

/*
 * Note the identity of a replayed log's directory. If it has changed, this is a copy, which cannot
 * tell what the original has decided since, and so presumes no abort for an earlier transaction.
 */
static int note_directory(struct decision_log *l, const char *dir, struct err *err)
{
	int fd = fd_open(dir, O_PATH | O_DIRECTORY, 0);

	if (fd < 0)
		return err_wrap(err, err_set_errno(err, fd), "cannot open %s", dir);
	if (!identity_matches(fd, span_str(l->identity))) {
		/* archive_note_gap would also distrust later orphans with a short retention. */
		l->archive.complete_from_s =
			num_max(l->archive.complete_from_s, clock_wall_ms() / 1000 + 1);
		l->is_stale |= txn_table_has_presumed_abort(&l->table);
	}
	identity_format(fd, l->identity);
	fd_release(fd);
	return 0;
}

/*
 * Open and replay the WAL in dir/log, and record its damage in l->health. A log that may have lost
 * decisions (the WAL calls it "forgetful") can be read, but a writer gets -EBADMSG.
 */
static int open_wal(struct decision_log *l, const char *dir, bool is_read_only, struct err *err)
{
	char *path = path_join(span_str(dir), SPAN_LITERAL("log"));
	/*
	 * The WAL accepts missing old entries only up to snapshot_index. Which ones a compaction
	 * has copied (l->base) is known only after the replay, so accept all here, and check that
	 * below.
	 */
	struct wal_config config = { .dir = path,
				     .seed = l->directory.secret,
				     .segment_bytes = SEGMENT_BYTES,
				     .was_begun = l->directory.has_log,
				     .snapshot_index = l->directory.has_log ? UINT64_MAX : 0,
				     .is_read_only = is_read_only,
				     .is_resumed = true,
				     .replay = replay,
				     .arg = l };
	struct wal_report report;
	int r = wal_open(&l->wal, &config, &report, err);

	mem_free(path);
	l->health.records = report.records;
	l->health.lost = report.lost_records;
	/* The meta file says that the log exists, so a file that is absent has been lost. */
	if (file_is_absent(r) && l->directory.has_log) {
		report.is_forgetful = true;
		r = 0;
	}
	/* The oldest files are missing, and no compaction has copied their records. */
	if (r == 0 && report.gone_index > l->base)
		report.is_forgetful = true;
	l->health.may_have_lost_decisions = r == 0 && report.is_forgetful;
	if (!is_read_only && decision_log_check_complete(l, err) < 0)
		return err_wrap(err, -EBADMSG, "%s", dir);
	/* The WAL was just created. From now on, its absence means that it was lost. */
	if (r == 0 && !l->directory.has_log && !is_read_only)
		r = data_directory_mark_log_created(&l->directory, dir, err);
	return r < 0 ? r : note_directory(l, dir, err);
}

static struct decision_log *new_log(struct loop *loop, const char *dir)
{
	struct decision_log *l = mem_zalloc(1, sizeof(*l));

	l->loop = loop;
	l->last_waiter = &l->first_waiter;
	l->directory.lock_fd = -1;
	l->compact_at_bytes = COMPACT_BYTES;
	txn_table_init(&l->table);
	txn_table_init(&l->found);
	archive_init(&l->archive, dir);
	timelines_init(&l->timelines);
	return l;
}

static bool has_unfinished(const struct decision_log *l)
{
	for (struct txn_entry *t = txn_table_first(&l->table); t != NULL; t = txn_table_next(t))
		if (!t->is_ended)
			return true;
	return false;
}

static void sync_now(struct decision_log *l)
{
	while (l->error == 0 && wal_sync_start(l->wal, &l->sync)) {
		run_sync(l);
		metrics_observe(&l->syncs, l->sync_us);
		l->error = wal_sync_end(l->wal, &l->sync);
	}
}

/*
 * Write the state record of a log that has just been opened. Sync if there are unfinished
 * transactions, because recovery must not act on records that are not durable yet.
 */
static int begin_epoch(struct decision_log *l, const char *dir, struct err *err)
{
	/* The epoch is never lower than the number of boots that the meta file has counted. */
	if (l->epoch < l->directory.boots && !l->directory.is_new)
		l->epoch = l->directory.boots;
	write_state(l);
	if (has_unfinished(l))
		sync_now(l);
	if (l->error < 0) {
		err_set_errno(err, l->error);
		return err_wrap(err, l->error, "cannot write the log in %s", dir);
	}
	return 0;
}

int decision_log_open(struct decision_log **out, struct loop *loop, const char *dir,
		      uint32_t location_id, struct err *err)
{
	/* A log is a data directory with a single member, which counts its epochs itself. */
	struct data_directory_identity identity = {
		.cluster = location_id, .member = 1, .protocol = "tpc", .has_own_count = true
	};
	struct decision_log *l = new_log(loop, dir);
	int r;

	if (data_directory_peek(&l->directory, dir, NULL) == 0)
		identity.cluster = 0; /* accepts any: an existing log keeps its location ID */
	r = data_directory_open(&l->directory, dir, &identity, err);
	if (r == -EBADMSG)
		err_hint(err, r, DECISION_LOG_DAMAGE_HINT);
	if (r == 0)
		r = open_wal(l, dir, /* is_read_only */ false, err);
	if (r == 0)
		r = begin_epoch(l, dir, err);
	if (r < 0) {
		decision_log_close(l);
		return r;
	}
	l->failure_timer = loop_timer_new(loop, fail_waiters, l);
	*out = l;
	return 0;
}

int decision_log_peek(struct decision_log **out, const char *dir, decision_log_record_fn *on_record,
		      void *arg, struct err *err)
{
	struct decision_log *l = NULL;
	int r = -EAGAIN;

	/* -EAGAIN: the writer added or deleted files during the replay, so start again. */
	for (int i = 0; r == -EAGAIN && i < PEEK_ATTEMPTS; i++) {
		decision_log_close(l);
		l = new_log(NULL, dir);
		l->keeps_records = on_record != NULL;
		r = data_directory_peek(&l->directory, dir, err);
		if (r == -EBADMSG)
			err_hint(err, r, DECISION_LOG_DAMAGE_HINT);
		if (r == 0)
			r = open_wal(l, dir, /* is_read_only */ true, err);
	}
	if (r == -EAGAIN)
		r = err_set(err, -EBUSY, "cannot read %s: its files keep changing", dir);
	if (r < 0) {
		decision_log_close(l);
		return r;
	}
	/* The records were held back, so that only those of the successful attempt are reported. */
	for (size_t i = 0; i < l->kept_count; i++)
		on_record(arg, &l->kept[i].record, l->kept[i].is_good);
	wal_close(l->wal); /* the table now has all of its contents */
	l->wal = NULL;
	*out = l;
	return 0;
}

void decision_log_close(struct decision_log *l)
{
	if (l == NULL)
		return;
	while (l->first_waiter != NULL) {
		struct waiter *w = l->first_waiter;

		l->first_waiter = w->next;
		mem_free(w);
	}
	if (l->has_new_epoch) /* participants may have seen the epoch, so it must be durable */
		sync_now(l);
	if (l->wal != NULL)
		wal_close(l->wal);
	for (size_t i = 0; i < l->kept_count; i++)
		mem_free(l->kept[i].body);
	mem_free(l->kept);
	txn_table_release(&l->table);
	txn_table_release(&l->found);
	archive_release(&l->archive);
	timelines_release(&l->timelines);
	data_directory_release(&l->directory);
	loop_timer_free(l->failure_timer);
	mem_free(l);
}

struct txn_table *decision_log_table(struct decision_log *l)
{
	return &l->table;
}

const struct metrics_histogram *decision_log_syncs(const struct decision_log *l)
{
	return &l->syncs;
}

int decision_log_error(const struct decision_log *l)
{
	return l->error;
}

uint64_t decision_log_epoch(const struct decision_log *l)
{
	/* l->epoch advances only when the first transaction of the new epoch begins. */
	return l->epoch + (l->epoch_transactions == 0);
}

uint64_t decision_log_coordinator(const struct decision_log *l)
{
	return l->directory.cluster << 32 | (l->directory.incarnation & UINT32_MAX);
}

uint64_t decision_log_number(struct decision_log *l)
{
	if (l->epoch_transactions++ == 0) {
		l->epoch++;
		l->has_new_epoch = true;
		write_state(l);
	}
	return l->epoch << 32 | l->epoch_transactions;
}

void decision_log_leave_epoch(struct decision_log *l, uint64_t epoch)
{
	if (epoch == l->epoch)
		l->epoch_transactions = 0;
}

/* Whether a commit decision for this branch could be missing from the log. */
static bool may_lack_decision(const struct decision_log *l, const struct branch_id *id)
{
	if (l->is_stale || l->health.may_have_lost_decisions)
		return true; /* the log is stale, or has lost records */
	if (id->epoch <= l->damaged_epoch)
		return true; /* its transaction may have been discarded as damaged */
	if (id->expires_s <= l->archive.horizon_s || id->expires_s < clock_wall_ms() / 1000)
		return true; /* its decision may have expired */
	for (struct txn_entry *t = txn_table_first(&l->table); t != NULL; t = txn_table_next(t))
		if (t->is_damaged && epoch_of(t) == id->epoch)
			return true;
	return false;
}

/* Return what a known transaction implies for one of its branches, and fill in *origin_out. */
static enum branch_verdict verdict_of(const struct txn_entry *t, uint32_t branch,
				      struct branch_origin *origin_out)
{
	struct span name = t->description.parts[branch].name;

	origin_out->number = t->number;
	memcpy(origin_out->name, name.data, name.len);
	if (!t->is_ended)
		return VERDICT_UNFINISHED;
	/*
	 * The commit was forgotten while participants were pending (is_abandoned), or this branch
	 * has a heuristic outcome. An operator may then have repaired the data by hand.
	 */
	if (t->is_abandoned || t->answers[branch] >= TXN_HEURISTIC_COMMIT)
		return VERDICT_UNKNOWN;
	if (txn_entry_is_outcome_unknown(t))
		return VERDICT_UNKNOWN;
	return t->last == TXN_RECORD_COMMIT ? VERDICT_COMMITTED : VERDICT_ABORTED;
}

static enum branch_verdict find_verdict(const struct decision_log *l, const struct branch_id *id,
					struct branch_origin *origin_out)
{
	const struct txn_entry *t = txn_table_find_branch(&l->table, id);
	enum branch_verdict verdict = VERDICT_UNKNOWN;
	struct txn_table archived;
	int r;

	*origin_out = (struct branch_origin){ .number = 0 };
	if (t != NULL)
		return verdict_of(t, id->number, origin_out);
	txn_table_init(&archived);
	r = archive_load_branch(&l->archive, id, &archived);
	if (r == 0)
		verdict = verdict_of(txn_table_first(&archived), id->number, origin_out);
	else if (r == -ENOENT && !may_lack_decision(l, id))
		verdict = VERDICT_PRESUMED_ABORT;
	txn_table_release(&archived);
	return verdict;
}

enum branch_verdict decision_log_verdict(const struct decision_log *l, const struct branch_id *id,
					 struct branch_origin *origin_out)
{
	const enum branch_verdict verdict = find_verdict(l, id, origin_out);
	/* A recorded abort may be presumed too: a copy can have a begin but not its commit. */
	const bool is_abort = verdict == VERDICT_ABORTED || verdict == VERDICT_PRESUMED_ABORT;

	return is_abort && id->begun_s < l->archive.complete_from_s ? VERDICT_UNKNOWN : verdict;
}

bool decision_log_is_behind(const struct decision_log *l, const struct branch_id *id)
{
	struct branch_origin origin;

	if (id->epoch > decision_log_epoch(l))
		return true;
	return id->begun_s < l->archive.complete_from_s &&
	       find_verdict(l, id, &origin) != VERDICT_UNFINISHED && origin.number == 0;
}

/*
 * Set *out to the latest archived transaction with this name, or NULL. l->found caches the result.
 */
static int find_archived(struct decision_log *l, struct span gid, const struct txn_entry **out,
			 struct err *err)
{
	int r;

	*out = txn_table_find_gid(&l->found, gid);
	if (*out != NULL)
		return 0;
	clear_found(l);
	r = archive_load_name(&l->archive, gid, &l->found);
	if (r < 0 && r != -ENOENT) {
		clear_found(l);
		if (r != -EBADMSG)
			return err_wrap(err, err_set_errno(err, r), "cannot read the archive");
		return err_set_hinted(err, -EBADMSG, "the archive is damaged",
				      DECISION_LOG_DAMAGE_HINT);
	}
	*out = txn_table_find_gid(&l->found, gid);
	return 0;
}

int decision_log_find(struct decision_log *l, struct span gid, const struct txn_entry **out,
		      struct err *err)
{
	const struct txn_entry *in_table = txn_table_find_gid(&l->table, gid);
	int r;

	if (in_table != NULL && !in_table->is_released) {
		*out = in_table; /* it holds the name, so there is no later attempt */
		return 0;
	}
	/*
	 * The table has no attempt with this name, or one that has released it. The archive may
	 * have a later one, because an attempt that an operator aborted is never archived.
	 */
	r = find_archived(l, gid, out, err);
	if (r < 0)
		return r;
	if (in_table != NULL && (*out == NULL || (*out)->number <= in_table->number))
		*out = in_table; /* the archive has no later attempt */
	/*
	 * A log that is rarely used keeps a released attempt beyond its retention period. By then,
	 * another log or the store may have dropped a later attempt that committed.
	 */
	if (*out != NULL && (*out)->is_released && is_retention_over(*out, clock_wall_ms()))
		*out = NULL;
	return 0;
}

struct scan {
	const struct txn_table *table;
	archive_fn *each;
	void *arg;
};

/* TXN_LOG_LOST returns a transaction to the table, which supersedes its entry in the archive. */
static void pass_unless_in_table(void *arg, const struct txn_entry *t)
{
	const struct scan *s = arg;

	if (s->each != NULL && txn_table_find(s->table, t->number) == NULL)
		s->each(s->arg, t);
}

uint64_t decision_log_scan_archive(const struct decision_log *l, archive_fn *each, void *arg)
{
	struct scan s = { &l->table, each, arg };

	return archive_scan(&l->archive, pass_unless_in_table, &s);
}

int decision_log_scan_commits(const struct decision_log *l, uint64_t *cursor, archive_fn *each,
			      void *arg)
{
	/* The cursor is the number of an archive file. Skip the files that have expired. */
	uint64_t number = *cursor > l->archive.first ? *cursor : l->archive.first;
	struct scan s = { &l->table, each, arg };

	*cursor = number + 1;
	if (!archive_scan_commits(&l->archive, number, pass_unless_in_table, &s))
		return -EBADMSG;
	if (number < l->archive.next)
		return 1;
	/* That was the archive's part in memory. The commits in the table complete the scan. */
	for (struct txn_entry *t = txn_table_first(&l->table); t != NULL; t = txn_table_next(t))
		if (t->is_ended && t->last == TXN_RECORD_COMMIT)
			each(arg, t);
	return 0;
}

struct timelines *decision_log_timelines(struct decision_log *l)
{
	return &l->timelines;
}

uint64_t decision_log_last_number(const struct decision_log *l)
{
	/* If the next transaction starts a new epoch, any number of l->epoch may be in use. */
	return l->epoch << 32 | (l->epoch_transactions == 0 ? UINT32_MAX : l->epoch_transactions);
}

void decision_log_health(const struct decision_log *l, struct decision_log_health *out)
{
	*out = l->health;
}

int decision_log_check_complete(const struct decision_log *l, struct err *err)
{
	if (!l->health.may_have_lost_decisions)
		return 0;
	return err_set_hinted(err, -EBADMSG, "records are lost, and may include decisions",
			      DECISION_LOG_DAMAGE_HINT);
}

void decision_log_forget(struct decision_log *l, uint64_t number, decision_log_fn *on_durable,
			 void *arg)
{
	uint8_t room[TXN_LOG_TIME_BYTES];
	struct txn_log_record record = txn_log_forgotten(number, clock_wall_ms(), room);

	decision_log_write(l, &record, on_durable, arg);
}

void decision_log_set_stale(struct decision_log *l, bool is_stale)
{
	if (l->is_stale == is_stale)
		return;
	l->is_stale = is_stale;
	/* The decisions that this copy lacks stay unknown, even after it is back in use. */
	archive_note_gap(&l->archive, clock_wall_ms() / 1000);
	write_state(l);
}

bool decision_log_is_stale(const struct decision_log *l)
{
	return l->is_stale;
}

bool decision_log_is_in_doubt(const struct decision_log *l, const struct txn_entry *t)
{
	return l->is_stale && txn_entry_is_presumed_aborted(t);
}
