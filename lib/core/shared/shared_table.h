/*
 * One hbmon monitor's copy of the shared table, which holds the entries that all monitors have
 * written.
 *
 * An entry is identified by its topic (a category), its key, and the monitor that wrote it. Of two
 * versions of an entry, the one with the higher stamp (version number) wins. Copies that have
 * received the same versions are therefore equal, in whatever order the versions arrived (a
 * state-based CRDT; Shapiro et al., 2011).
 *
 * An expired entry is invisible, but is kept for at least an hour, and until every version that it
 * replaced has expired too. Otherwise a monitor that returns after an absence could revive one of
 * those older versions.
 *
 * Monitors are replaced over time, but a key has room for only SHARED_MONITORS_MAX writers. A
 * further writer evicts the entry that was written first, among those of former monitors. A new
 * version gets a higher stamp than all entries of its key, so that order does not depend on clocks.
 *
 * Each copy numbers its changes consecutively, so a reader can ask for the changes after a given
 * number. All times are Unix times in milliseconds.
 */
#ifndef CORE_SHARED_SHARED_TABLE_H
#define CORE_SHARED_SHARED_TABLE_H

#include <stddef.h>

#include "base/assert.h"
#include "codec/wire.h"
#include "collections/timer_heap.h"
#include "collections/tree.h"

enum {
	SHARED_MONITORS_MAX = 16,
	SHARED_TOPICS_MAX = 8,
	SHARED_NAME_BYTES = 64,
	SHARED_KEY_BYTES = 200,
	SHARED_VALUE_BYTES = 4096,
	SHARED_RECORD_HEAD_BYTES = 29,
	SHARED_RECORD_BYTES =
		SHARED_RECORD_HEAD_BYTES + SHARED_NAME_BYTES + SHARED_KEY_BYTES + SHARED_VALUE_BYTES
};

/* One version of an entry. */
struct shared_record {
	uint8_t topic; /* below SHARED_TOPICS_MAX */
	struct span key, writer, value;
	uint64_t stamp; /* orders the versions of the entry */
	uint64_t expires_ms; /* when it becomes invisible */
	uint64_t keep_ms; /* when it is removed; not before expires_ms */
};

/* Return the size of the encoded record, at most SHARED_RECORD_BYTES. */
size_t shared_record_size(const struct shared_record *r);

/* Encode a record, for the network or the disk. */
void shared_record_write(const struct shared_record *r, struct wire_writer *w);

/* Decode the next record, whose spans point into the input. Return false if it is malformed. */
bool shared_record_read(struct wire *w, struct shared_record *out);

/* A stored record. It is valid until its entry is changed or removed. */
struct shared_item {
	struct deadline removal; /* private */
	struct shared_record record; /* the writer is followed by a NUL */
	struct shared_item *next; /* the same key's entry from the next writer, in order of name */
	uint64_t number; /* of the change */
	uint64_t source; /* the session that sent exactly this version, or 0 */
	struct tree_node *key_node, *change_node; /* private */
	uint8_t restamps_left; /* private */
	char bytes[]; /* private */
};

static_assert(offsetof(struct shared_item, removal) == 0, "the heap returns its address");

/* Each topic has its own limit, so that it cannot take the room of another. */
struct shared_quota {
	size_t bytes_max; /* shared_table_merge does not grow the topic beyond this */
	size_t bytes; /* approximate memory in use */
	uint64_t refused_count; /* results of SHARED_MERGE_REFUSED */
	bool has_unlimited_writers; /* only shared_table_evict evicts entries of this topic */
};

/* Zero the struct and set the limits of the topics to initialize it. */
struct shared_table {
	struct shared_quota topics[SHARED_TOPICS_MAX];
	uint64_t last_number; /* of the latest change */
	uint64_t dropped_ms; /* the highest keep_ms of the records that were dropped as too old */
	/* Return whether a writer is one of the current monitors. If it is NULL, no writer is. */
	bool (*is_member)(const void *arg, struct span writer);
	const void *member_arg;
	/* The names of the writers whose entries were evicted. The caller may clear it. */
	struct tree evicted_writers;
	struct tree keys, changes; /* private, except that changes.count is the number of entries */
	struct timer_heap removals; /* private */
};

/* Free all entries. */
void shared_table_release(struct shared_table *t);

/* Write a new version of one of this monitor's entries. r->stamp and r->keep_ms are ignored. */
const struct shared_item *shared_table_put(struct shared_table *t, const struct shared_record *r,
					   uint64_t wall_ms);

enum shared_merge {
	SHARED_MERGE_KNOWN, /* nothing has changed */
	SHARED_MERGE_ADOPTED, /* the record is now the current version */
	SHARED_MERGE_AMENDED, /* the current value stays, with a new stamp or keep_ms */
	SHARED_MERGE_REFUSED /* the topic is full */
};

/*
 * Merge a version from the disk or from another monitor. A value that this process has put is never
 * replaced by one from before its start, even if the clock has been set back in between. If the
 * table changes, the change is the one numbered t->last_number.
 */
enum shared_merge shared_table_merge(struct shared_table *t, const struct shared_record *r,
				     uint64_t source, uint64_t wall_ms);

/* Remove the entries whose keep_ms has passed. */
void shared_table_expire(struct shared_table *t, uint64_t wall_ms);

/* Remove all writers' entries for the key from this copy only. A merge can bring them back. */
void shared_table_forget(struct shared_table *t, uint8_t topic, struct span key);

/* Remove the entry with r's topic, key and writer, if any, from this copy. r may point into it. */
void shared_table_evict(struct shared_table *t, const struct shared_record *r);

/* Return the first writer's entry for the key, or NULL. Expired entries are included. */
const struct shared_item *shared_table_find(const struct shared_table *t, uint8_t topic,
					    struct span key);

typedef void shared_item_fn(void *arg, const struct shared_item *item);

/* Call each for the topic's entries whose key has the prefix, by key. each may put entries. */
void shared_table_each(const struct shared_table *t, uint8_t topic, struct span prefix,
		       shared_item_fn *each, void *arg);

/* Return the entry with the lowest change number above `number`, or NULL. */
const struct shared_item *shared_table_after(const struct shared_table *t, uint64_t number);

#endif
