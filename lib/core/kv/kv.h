/*
 * The replicated state machine: a key-value store with all versions of its keys, leases, and
 * at-most-once requests, with the semantics of the etcd v3 API. It is a pure function of the log:
 * no clock, no random numbers, no files. Members that applied the same entries answer alike byte by
 * byte and have the same kv_hash.
 *
 *	struct kv *kv = kv_new();
 *	struct kv_reply reply;
 *	kv_reply_init(&reply);
 *	kv_apply(kv, index, entry_bytes, &reply);       // each committed entry, in order
 *	error = kv_range(kv, &range, &reply);           // any time in between
 *
 * Revisions count the writes that changed something; an empty store has revision 1. A transaction
 * is one revision, and each key changes at most once in it. Reads of old revisions work back to the
 * compacted one.
 *
 * Around it: entry.h (what is applied), reply.h (what is answered), lease.h (what a host needs to
 * let leases end), watch.h (the events), snapshot.h (the whole state as bytes).
 */
#ifndef CORE_KV_KV_H
#define CORE_KV_KV_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/span.h"
#include "collections/tree.h"
#include "core/kv/entry.h"
#include "core/kv/error.h"
#include "core/kv/program.h"
#include "core/kv/reply.h"

struct kv;

struct kv *kv_new(void);
void kv_free(struct kv *kv); /* NULL is fine; no snapshot may be open */

/*
 * Applies the committed entry of that index, which is above all before it. Never fails: bytes that
 * are no entry get a reply that says so, on every member alike. Views that the store gave out
 * before are void.
 */
void kv_apply(struct kv *kv, uint64_t index, struct span entry, struct kv_reply *reply);

/*
 * Answers a range with one result in the reply, whose error it also gives back. The request is
 * checked as kv_program_check does it.
 */
enum kv_error kv_range(const struct kv *kv, const struct kv_range *range, struct kv_reply *reply);

/*
 * The same in pieces, between which entries may be applied: all are of one revision.
 *
 *	struct kv_cursor reading = kv_cursor_of(&range);       // whose keys stay where they are
 *	do
 *		error = kv_cursor_read(kv, &reading, 1 << 20, &reply);
 *	while (error == KV_OK && !reading.is_over);
 *	kv_cursor_release(&reading);
 *
 * Each reply has the next items, about as many bytes as are wanted (above 0), and a result that
 * counts what was read so far. KV_ERR_COMPACTED may come at any piece. Where the range is sorted by
 * something else than the key, the first pieces have no items: the places of all are kept until
 * then, and with KV_SORT_VALUE their values.
 */
struct kv_cursor {
	bool is_done;
	struct kv_range range; /* private, as all that follows: what is left of it */
	uint64_t count, item_count; /* of what was read */
	bool has_more;
	struct buf next; /* the key to go on with */
	bool is_in_order; /* all keys were read, and stand in `sorted` */
	struct tree
		sorted; /* what is sorted by, with the key behind it; the value: the key's size */
	uint64_t sorted_bytes;
	struct buf sort_key; /* of the item that is sorted in */
};

struct kv_cursor kv_cursor_of(const struct kv_range *range);
enum kv_error kv_cursor_read(const struct kv *kv, struct kv_cursor *r, size_t wanted,
			     struct kv_reply *reply);
void kv_cursor_release(struct kv_cursor *r);

/*
 * The same for a program that only reads: ranges, and transactions that hold nothing else. Of these
 * some are too much work for one request (KV_ERR_WORK_LIMIT); a lone range is not.
 */
enum kv_error kv_read(struct kv *kv, struct kv_program *program, struct kv_reply *reply);

/*
 * Whether a program that was checked would change anything now. Where its conditions do not hold,
 * or it is refused, kv_read answers it. The program may be run and rolled back to find out; that
 * leaves the state and all views of it intact.
 */
bool kv_would_write(struct kv *kv, const struct kv_program *program);

/*
 * Whether a program that was checked is more work than one request may be, and nothing but the host
 * would refuse it: the store has no limit yet (KV_ENTRY_LIMIT). Once it has, it counts when the
 * program runs, since it may have grown by then. Like kv_would_write, this may do a trial run.
 */
bool kv_exceeds_work_limit(struct kv *kv, const struct kv_program *program);

/*
 * For hosts that delete more keys than one request may: makes a range as short as that wants it.
 * Its new end, valid until the next entry, is where the rest begins; false where there is none.
 */
bool kv_limit_delete_range(const struct kv *kv, struct kv_keys *keys);

struct kv_status {
	uint64_t revision;
	uint64_t compact_revision; /* 0: never compacted */
	uint64_t applied_index;
	uint64_t work_max; /* of a request, in bytes; 0: nobody has set a limit yet */
	uint64_t time_ms; /* the latest time that a proposer gave */
	uint64_t bytes; /* versions and leases, with what they cost: to be held against a quota */
	uint64_t history_bytes; /* those of them that are history: a compaction takes them away */
	uint64_t key_count; /* keys that are there now */
	uint64_t version_count; /* all versions of all keys, deletions too */
	uint64_t lease_count;
	uint64_t session_count;
	uint64_t scrub_left; /* changes that the last compaction has not looked at yet */
};

/*
 * A compaction frees what it makes unreachable little by little, with each entry that is applied,
 * LIMIT_KV_SCRUB_STEP changes at a time. A host that waits for space while nothing else is
 * proposed proposes no-ops as long as scrub_left is above 0.
 */
void kv_status(const struct kv *kv, struct kv_status *status);

/*
 * The revision to compact to, at most `last` or the next one, so that so many bytes of history go.
 */
uint64_t kv_revision_to_free(const struct kv *kv, uint64_t bytes, uint64_t last);

/*
 * As if it had been compacted at the last revision, though no entry says so: for a host that keeps
 * the past elsewhere. What the store then answers with KV_ERR_COMPACTED is to be asked there, and
 * an entry that gets it is to be applied there.
 */
void kv_discard_history(struct kv *kv);

/* The whole replicated state in 64 bits, kept up to date by every change. Cheap. */
uint64_t kv_hash(const struct kv *kv);

/* For tests and simulators: NULL, or the name of the invariant that fails. Looks at everything. */
const char *kv_check_invariants(const struct kv *kv);

#endif
