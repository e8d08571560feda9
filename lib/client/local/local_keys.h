/*
 * Reads and writes the keys of a local: store: their current and past versions, and the history of
 * changes. Private to client/local.
 *
 * Every function must be called inside a transaction. None of them checks whether the lease of a
 * key has expired or has lost its owner; local_leases.h does that.
 */
#ifndef CLIENT_LOCAL_LOCAL_KEYS_H
#define CLIENT_LOCAL_LOCAL_KEYS_H

#include "client/local/local_state.h"
#include "core/kv/request/program.h"
#include "core/kv/request/reply.h"

struct local_version {
	struct kv_item item; /* the value is empty if it is in a blob */
	uint64_t blob; /* 0: none */
	size_t value_size;
	bool is_ephemeral; /* a copy of the lease's flag, so that most reads need not look it up */
};

/* --- Reading. */

/* An iterator over the versions in a range. The store may be read and written between steps. */
struct local_scan {
	struct local_version version; /* valid until the next step */
	struct local_state *state; /* this and all later fields are private */
	struct kv_keys keys;
	uint64_t revision; /* 0: the current versions */
	enum rows_direction direction;
	bool is_started;
	uint64_t access_count;
	struct buf key, row; /* the storage of `version` */
	struct buf past_key; /* the next key that has past versions; empty: none */
};

/*
 * Start a scan of the versions that were current at revision, or with 0 of those that are current
 * now. Only the latter can run backward. keys is borrowed.
 */
struct local_scan local_scan_of(struct local_state *l, struct kv_keys keys, uint64_t revision,
				enum rows_direction direction);

/* Return 1 and set s->version, or 0 at the end of the range, after which s must be released. */
[[nodiscard]] int local_scan_next(struct local_scan *s, struct err *err);
void local_scan_release(struct local_scan *s);

/* Append the value of a version to out. */
[[nodiscard]] int local_keys_value(struct local_state *l, const struct local_version *v,
				   struct buf *out, struct err *err);

/*
 * Copy a version to l->reply, without its value if is_key_only is set. Return -E2BIG, without
 * setting err, if the reply exceeds LIMIT_REPLY_BYTES.
 */
[[nodiscard]] int local_keys_item(struct local_state *l, const struct local_version *v,
				  bool is_key_only, struct kv_item *out, struct err *err);

/* --- Writing. A key may change once in each revision; see local_state_end_revision. */

/*
 * Write a key. `after` gives its name, value, lease and is_ephemeral. `before` is its current
 * version from a scan, or NULL if it has none.
 */
[[nodiscard]] int local_keys_put(struct local_state *l, const struct local_version *before,
				 struct local_version after, struct err *err);

/* Delete a key, given its current version from a scan. */
[[nodiscard]] int local_keys_delete(struct local_state *l, const struct local_version *before,
				    struct err *err);

/*
 * Insert a version with its revisions and without a change, for a key that does not exist. Its
 * value is in item.value.
 */
[[nodiscard]] int local_keys_restore(struct local_state *l, struct local_version v,
				     struct err *err);

/* --- The history. */

struct local_change {
	uint64_t revision, number; /* number is the position within the revision, from 0 */
	struct span key; /* valid until the next access to a row */
	bool is_deletion;
	uint64_t before_revision, before_blob; /* the version that was replaced; 0: none */
	size_t before_size;
	uint64_t made_ms; /* on the store's clock */
};

/* Find the first change at or after a position. Return 1, or 0 if there is none. */
[[nodiscard]] int local_keys_first_change(struct local_state *l, uint64_t revision, uint64_t number,
					  struct local_change *out, struct err *err);

/* Like local_keys_first_change, for the change after the one that was just returned. */
[[nodiscard]] int local_keys_next_change(struct local_state *l, struct local_change *out,
					 struct err *err);

/* Copy the version of a key that a revision wrote, like local_keys_item. It must exist. */
[[nodiscard]] int local_keys_written_at(struct local_state *l, struct span key, uint64_t revision,
					struct kv_item *out, struct err *err);

/*
 * Compact the history if it is too long, too large or too old, and delete about `bytes` of what has
 * been compacted. Return 1 if more remains to be deleted, or 0.
 */
[[nodiscard]] int local_keys_trim(struct local_state *l, uint64_t bytes, struct err *err);

#endif
