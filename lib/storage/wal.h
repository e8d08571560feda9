/*
 * The log on disk: records in the order in which they were written, in a folder of its own. Many
 * are appended with one write and synced together, on another thread, while more come.
 *
 *	r = wal_open(&wal, &config, &report, &err);      // hands every record to config.replay
 *	r = wal_append(wal, records, count);             // in the page cache now, in this order
 *	if (wal_sync_start(wal, &sync))                  // one at a time
 *		...wal_sync_run(&sync) on another thread, then
 *		r = wal_sync_end(wal, &sync);            // all up to sync.number are on disk
 *	wal_trim(wal, index);                            // entries up to index may go
 *
 * Entries may come out of the order of their indexes; a later record of an index replaces the
 * earlier one.
 *
 * After a crash the torn end is cut off. A record that was acknowledged and whose body is damaged
 * comes back with its identity and is_lost. Where more than that is gone, the report says so, each
 * time: such a member has forgotten what it promised.
 *
 * Any failure to append or to sync is final: the owner ends, since the state of the disk is
 * unknown. Everything but wal_sync_run and wal_maintenance_run runs on the owner's thread.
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
	LIMIT_WAL_BODY_BYTES = 4 << 20, /* one record of the log on disk */
	LIMIT_WAL_SEGMENT_BYTES = 64 << 20 /* one file of it */
};

enum wal_type {
	WAL_STATE = 1, /* the latest counts; kept twice, for it is small and cannot be asked for */
	WAL_ENTRY = 2,
	WAL_BASE = 3 /* a snapshot of index came from elsewhere: entries up to it may be missing */
};

struct wal_record {
	enum wal_type type;
	uint8_t kind; /* of an entry, as its owner means it */
	bool is_lost; /* in replay: it was there, but its body is damaged */
	uint64_t index, epoch; /* of an entry; of a base the index */
	struct span body; /* in replay valid during the call; at most LIMIT_WAL_BODY_BYTES */
};

typedef void wal_replay_fn(void *arg, const struct wal_record *record);

struct wal_config {
	const char *dir; /* made where it is missing, but not its parents */
	uint64_t seed; /* secret to clients, the same at each opening */
	uint32_t segment_bytes; /* the largest file; 0: 8 MiB */
	uint64_t snapshot_index; /* entries up to here may be missing: a snapshot has them */
	bool was_begun; /* there must be files: where there are none, they were lost */
	/*
	 * What is replayed need not be on disk: the owner has it synced before it relies on it. So
	 * a log that was left in order is opened without a sync.
	 */
	bool is_resumed;
	bool is_read_only; /* changes nothing: for looking at the folder of a stopped member */
	wal_replay_fn *replay;
	void *arg;
};

struct wal_report {
	uint64_t records; /* handed to replay */
	uint64_t lost_bodies; /* of them, with is_lost */
	uint64_t repaired; /* headers that only their copy remembered */
	uint64_t repaired_copies; /* copies that were damaged while the other one was whole */
	bool was_torn; /* its end, never acknowledged, was cut off */
	uint64_t lost_records; /* acknowledged, and nothing is known of them */
	bool is_new; /* there was no file */
	uint64_t gone_index; /* the highest entry in files that are gone */
	uint64_t base_index; /* the latest WAL_BASE */
	/*
	 * Lost: records, a file, the latest state, or a snapshot that should have what is gone.
	 * What was promised is not known any more, and will not be after another start: such a log
	 * may only be read and closed, and stays as it is.
	 */
	bool is_forgetful;
};

/* Replays and makes ready to append. A read-only log may only be read and closed. */
int wal_open(struct wal **out, const struct wal_config *config, struct wal_report *report,
	     struct err *err) __attribute__((warn_unused_result));
void wal_close(struct wal *w); /* NULL is fine; what was not synced may be lost */

/* Writes the records behind the others. Nothing is promised before a sync. */
int wal_append(struct wal *w, const struct wal_record *records, size_t count)
	__attribute__((warn_unused_result));

/* The number of the last record; the first one ever has 1. */
uint64_t wal_last(const struct wal *w);

enum {
	WAL_SYNC_FILES = 8
};

struct wal_sync_file {
	int fd;
	char *from, *to; /* a file gets its name when its head is on disk; NULL: it has it */
};

struct wal_sync {
	uint64_t number; /* records up to this one are durable afterwards */
	struct wal_sync_file files[WAL_SYNC_FILES]; /* private, as all that follows */
	unsigned count;
	int dir_fd; /* -1: nothing is new in the folder */
	int error;
};

/* False where everything is on disk, or a sync is under way. */
bool wal_sync_start(struct wal *w, struct wal_sync *sync);
void wal_sync_run(struct wal_sync *sync);
int wal_sync_end(struct wal *w, struct wal_sync *sync) __attribute__((warn_unused_result));

/*
 * Slow disk work that no write should wait for: zeroing the next file, and removing those that were
 * trimmed.
 */
struct wal_maintenance {
	const struct wal *wal; /* private, as all that follows */
	const char *path; /* of the next file; NULL: it can wait */
	uint32_t from, to, size; /* what is zeroed, of so much */
	int fd; /* or an error */
	uint64_t gone_from, gone_to; /* segments; the last one stays */
};

/* False if there is nothing to do, or it is being done. The append finds a failure. */
bool wal_maintenance_start(struct wal *w, struct wal_maintenance *m);
void wal_maintenance_run(struct wal_maintenance *m);
void wal_maintenance_end(struct wal *w, const struct wal_maintenance *m);

/* Gives up files that have nothing but entries up to index and old states. */
void wal_trim(struct wal *w, uint64_t index);

/*
 * The latest record of an entry, its body in `body`; -ENOENT where there is none, -EBADMSG where it
 * is damaged.
 */
int wal_read(struct wal *w, uint64_t index, struct wal_record *out, struct buf *body)
	__attribute__((warn_unused_result));

/* All files together. */
uint64_t wal_bytes(const struct wal *w);

#endif
