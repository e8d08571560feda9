/*
 * Manages a member's consensus log: the write-ahead log on disk, and a cache of its recent entries
 * in memory.
 *
 * New records are queued during an iteration of the event loop. They are then appended with one
 * write, and synced on the thread pool. Any I/O error stops the replica (replica_node_fail).
 */
#ifndef REPLICA_LOG_H
#define REPLICA_LOG_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "core/cluster/blob.h"
#include "replica/node.h"
#include "storage/wal.h"

enum {
	REPLICA_WINDOW = 4096, /* entries that the core keeps in memory */
	REPLICA_CACHE_ENTRIES = 2 * REPLICA_WINDOW
};

struct replica_log {
	struct replica_node *node;
	loop_fn *on_synced; /* called after each sync, when persisted_seq is up to date */
	void *on_synced_arg;
	struct wal *wal;
	struct buf body; /* the buffer for wal_read */
	uint64_t config_index; /* no configuration entry has a higher index */
	/* The cache, indexed by entry index modulo its size. */
	struct core_entry cache[REPLICA_CACHE_ENTRIES];
	struct core_entry uncached; /* read from disk while a newer entry occupies its slot */
	uint64_t body_bytes; /* of the cached bodies */
	uint64_t evict_next; /* the entries below this index have no body left to evict */
	/* Records that wait for replica_log_flush. */
	struct wal_record *records;
	const struct core_blob **record_blobs;
	size_t record_count, record_cap;
	struct buf states; /* the bodies of the state records */
	/* Sequence numbers of CORE_PERSIST effects: the latest, durable, and being synced. */
	uint64_t seq, persisted_seq, sync_seq;
	struct wal_sync sync;
	bool is_syncing;
	uint64_t sync_count; /* syncs that have ended */
	uint64_t sync_us; /* how long it took; set by the thread that ran it */
	struct wal_maintenance maintenance;
};

/* Initialize a zeroed log. The caller then opens log->wal, which replica_log_release closes. */
void replica_log_init(struct replica_log *log, struct replica_node *node, loop_fn *on_synced,
		      void *arg);
void replica_log_release(struct replica_log *log);

/* Queue the records of a CORE_PERSIST effect. */
void replica_log_persist(struct replica_log *log, const struct core_effect *e);

/* Queue a record stating that the log continues from the snapshot at index. */
void replica_log_add_base(struct replica_log *log, uint64_t index);

/* Write the queued records, and start a sync unless one is running or none is needed. */
void replica_log_flush(struct replica_log *log);

/* Start a sync to test the disk, unless one is running. No records may be queued. */
void replica_log_probe(struct replica_log *log);

/*
 * Return the entry at index with its body, or NULL if it cannot be read. The log owns the entry,
 * and the next call that reads or caches an entry may overwrite it.
 */
const struct core_entry *replica_log_entry(struct replica_log *log, uint64_t index);

/* Add an entry to the cache, which takes its own reference to the body. */
void replica_log_cache(struct replica_log *log, const struct core_entry *entry);

/*
 * Read the body of entry from disk if it has been evicted. On an error, the replica fails and the
 * body is filled with zeros.
 */
void replica_log_reload_body(struct replica_log *log, const struct core_entry *entry);

/*
 * Evict the oldest bodies, up to index last, while the cache exceeds its size limit. The bodies of
 * configurations stay.
 */
void replica_log_evict_bodies(struct replica_log *log, uint64_t last);

/* Exempt the entries up to index, which a snapshot has replaced, from the eviction scan. */
void replica_log_skip_to(struct replica_log *log, uint64_t index);

/*
 * Return a reference to the body of a record that is being replayed, or NULL if the body is lost.
 * The caller releases it with blob_unref. An entry that was written twice gets the same body both
 * times, since a core may keep either.
 */
const struct core_blob *replica_log_replayed_body(struct replica_log *log,
						  const struct wal_record *record);

#endif
