/*
 * A write-ahead log, stored in its own directory. Records are appended in batches and synced
 * together on another thread, while further appends continue (group commit).
 *
 *	r = wal_open(&wal, &config, &report, &err);	// passes each record to config.replay
 *	r = wal_append(wal, records, count);		// writes to the page cache
 *	if (wal_sync_start(wal, &sync)) {		// one sync at a time
 *		...wal_sync_run(&sync) on another thread...
 *		r = wal_sync_end(wal, &sync);		// durable up to sync.number
 *	}
 *	wal_trim(wal, index);				// allows deleting entries up to index
 *
 * Entries may be appended out of index order. A later record for an index replaces the earlier one.
 *
 * Replay must distinguish two kinds of damage that look alike. A crash can tear records that were
 * never acknowledged, whereas a faulty disk can corrupt records on which other members rely.
 * Truncating the log at the first bad checksum would silently lose the latter. The log therefore
 * records how far it is durable, and stores each record's header twice (wal_format.h).
 *
 * After a crash, the torn tail is discarded. An acknowledged record whose body is corrupt is
 * replayed with its identity and with is_lost set. If more than a body is lost, every open reports
 * is_forgetful: the member no longer knows what it has promised.
 *
 * For example, the owner appends records 1 to 3, starts a sync, and meanwhile appends record 4.
 * When the sync ends, sync.number is 3, so the owner may acknowledge only records 1 to 3. The log
 * writes a mark that says so, and then the host crashes. If the next wal_open finds that mark:
 *
 *	damage				result
 *	none				1 to 4 are replayed
 *	the body of 4			1 to 3 are replayed; was_torn
 *	one header of 2			1 to 4 are replayed; the other header is used
 *	the body of 2, a WAL_ENTRY	1 to 4 are replayed, 2 with is_lost
 *	both headers of 2		is_forgetful
 *
 * A failed append or sync is fatal, because the state of the disk is then unknown; the owner must
 * stop using the log. All functions except wal_sync_run and wal_maintenance_run must be called on
 * the owner's thread. Functions that return int return 0 or a negative errno.
 */
#ifndef STORAGE_WAL_H
#define STORAGE_WAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/span.h"

struct wal;

enum {
	LIMIT_WAL_BODY_BYTES = 6 << 20, /* maximum size of a record body */
	LIMIT_WAL_SEGMENT_BYTES = 64 << 20 /* maximum size of a segment file */
};

enum wal_type {
	/*
	 * Only the latest state counts. It is stored twice, because it is small and no peer can
	 * supply it.
	 */
	WAL_STATE = 1,
	WAL_ENTRY = 2,
	WAL_BASE = 3 /* a snapshot at `index` was received, so earlier entries may be missing */
};

struct wal_record {
	enum wal_type type;
	uint16_t kind; /* type of an entry, defined by the owner */
	bool is_lost; /* during replay: the record exists, but its body is corrupt */
	uint64_t index, epoch; /* identify an entry; WAL_BASE uses only index */
	struct span body; /* at most LIMIT_WAL_BODY_BYTES; in replay, valid only during the call */
};

typedef void wal_replay_fn(void *arg, const struct wal_record *record);

struct wal_config {
	const char *dir; /* created if necessary, but its parents are not */
	uint64_t seed; /* checksum seed; must stay the same, and be secret from clients */
	uint32_t segment_bytes; /* size to which segments grow; 0 means 8 MiB */
	/* A snapshot covers the entries up to here, so they may be missing. */
	uint64_t snapshot_index;
	bool was_begun; /* the log existed before, so missing files mean data loss */
	/*
	 * Open an undamaged log without a sync. Replayed records may then not be durable, so the
	 * owner must sync before it relies on them.
	 */
	bool is_resumed;
	bool is_read_only; /* change nothing; for inspection */
	wal_replay_fn *replay;
	void *arg;
};

struct wal_report {
	uint64_t records; /* records that were replayed */
	uint64_t lost_bodies; /* replayed records with is_lost */
	uint64_t repaired; /* headers that were restored from their copies */
	uint64_t repaired_copies; /* corrupt copies whose counterparts were intact */
	bool was_torn; /* an unacknowledged tail was discarded */
	uint64_t lost_records; /* acknowledged records that are completely missing */
	bool is_new; /* the log had no files */
	uint64_t gone_index; /* highest entry index in segments that no longer exist */
	uint64_t base_index; /* highest index of a WAL_BASE record */
	/*
	 * The log has lost records, a segment, the latest state, or the snapshot that should cover
	 * its trimmed entries. The member's promises are therefore unknown. Such a log may only be
	 * read and closed. It is left in place, so that a restart reports the same loss.
	 */
	bool is_forgetful;
};

/*
 * Replay the log, fill in the report, and prepare for appending. A read-only log may only be read
 * and closed. Data loss is not an error, so check report->is_forgetful.
 *
 * A log may be opened read-only while its owner adds and deletes segments, which looks like a loss.
 * In that case the result is -EAGAIN: discard the replayed records, and open the log again.
 */
int wal_open(struct wal **out, const struct wal_config *config, struct wal_report *report,
	     struct err *err) __attribute__((warn_unused_result));
void wal_close(struct wal *w); /* NULL is accepted; unsynced records may be lost */

/* Append records in order. They are not durable until a sync has ended. */
int wal_append(struct wal *w, const struct wal_record *records, size_t count)
	__attribute__((warn_unused_result));

/* Return the number of the last record appended, durable or not. Numbers start at 1. */
uint64_t wal_last(const struct wal *w);

enum {
	WAL_SYNC_FILES = 8
};

struct wal_sync_file {
	int fd;
	char *from, *to; /* rename for a new segment after its sync; otherwise NULL */
};

struct wal_sync {
	uint64_t number; /* the sync makes the records up to this number durable */
	struct wal_sync_file files[WAL_SYNC_FILES]; /* private, like the following fields */
	unsigned count;
	int dir_fd; /* -1 if the directory needs no sync */
	int error;
};

/*
 * Start a sync. Return false if all records are durable or another sync is in progress. A sync
 * covers at most WAL_SYNC_FILES segments, so sync->number may be less than wal_last.
 */
bool wal_sync_start(struct wal *w, struct wal_sync *sync);

/*
 * Like wal_sync_start, but start a sync even if all records are durable, to test the disk. Every
 * sync leaves a mark in the last segment, so the next one has something to write.
 */
bool wal_probe_start(struct wal *w, struct wal_sync *sync);

/* Perform the sync. This blocks, and may run on any thread. */
void wal_sync_run(struct wal_sync *sync);

/* Finish the sync on the owner's thread, and return its result. */
int wal_sync_end(struct wal *w, struct wal_sync *sync) __attribute__((warn_unused_result));

/*
 * Slow background work that should not delay appends: zeroing the next segment, and deleting
 * trimmed segments.
 */
struct wal_maintenance {
	const struct wal *wal; /* all fields are private */
	const char *path; /* path of the next segment; NULL if no zeroing is due */
	uint32_t from, to, size; /* range to zero, and size of the file */
	int fd; /* or a negative errno */
	uint64_t gone_from, gone_to; /* segments to delete, excluding gone_to */
};

/*
 * Start maintenance, and then call wal_maintenance_run on any thread and wal_maintenance_end on the
 * owner's. Return false if nothing is due or maintenance is already running. Failures are not
 * reported here; a persistent one makes a later append fail.
 */
bool wal_maintenance_start(struct wal *w, struct wal_maintenance *m);
void wal_maintenance_run(struct wal_maintenance *m);
void wal_maintenance_end(struct wal *w, const struct wal_maintenance *m);

/*
 * Release the oldest segments that contain only entries up to `index` and superseded states.
 * Maintenance deletes them later. The trim is deferred while a sync is in progress or the latest
 * state is not durable.
 */
void wal_trim(struct wal *w, uint64_t index);

/*
 * Read the latest record of an entry. `body` is overwritten, and out->body points into it. Return
 * -ENOENT if the log does not have the entry, -EBADMSG if it is corrupt or unreadable, or -EMSGSIZE
 * if it does not fit into `body`.
 */
int wal_read(struct wal *w, uint64_t index, struct wal_record *out, struct buf *body)
	__attribute__((warn_unused_result));

/* Return the total size of all segments. */
uint64_t wal_bytes(const struct wal *w);

#endif
