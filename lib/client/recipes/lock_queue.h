/*
 * The holders and waiters of a lock, as the store keeps them: one key each, which ends with its
 * lease. They enter in the order of creation, and the create revision is the fencing token.
 *
 *	holdfast/lock/NAME<tab>ID
 *	MODE<tab>SLOTS<tab>KIND<tab>HOST<tab>PID<tab>SECONDS<tab>COMMAND
 *
 * A shared lock may have any number of holders, one with slots as many as slots, others one.
 *
 * An election uses etcd's keys instead, NAME/LEASE with the lease in hexadecimal, and values that
 * its users choose. So etcd's clients and ours stand in one queue.
 */
#ifndef CLIENT_RECIPES_LOCK_QUEUE_H
#define CLIENT_RECIPES_LOCK_QUEUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "client/store.h"

#define LOCK_PREFIX "holdfast/lock/"

enum lock_mode {
	LOCK_EXCLUSIVE,
	LOCK_SHARED,
	LOCK_SLOTS
};

/* What keeps the lease alive. */
enum lock_kind {
	LOCK_RUNS, /* a process, which hears when it shall end */
	LOCK_KEPT, /* nothing: it expires, or is revoked from outside */
	LOCK_BROKEN /* a process that was told to end */
};

/* Spans view the item that it was read from. */
struct lock_entry {
	struct span key, name;
	uint64_t lease, token;
	enum lock_mode mode;
	enum lock_kind kind;
	uint64_t slots; /* of LOCK_SLOTS */
	struct span host, command;
	uint64_t pid, since_s;
	bool is_holder;
};

/* How many places are before one, by enum lock_mode. */
struct lock_predecessors {
	size_t counts[LOCK_SLOTS + 1];
};

/* 1 to 255 bytes without control characters. */
bool lock_name_is_valid(const char *name);

/* False where an item is none of ours. */
bool lock_entry_parse(const struct kv_item *item, struct lock_entry *out);

/* The value of its key. */
void lock_entry_write(const struct lock_entry *entry, struct buf *out);

/* How many of those before must go until it is a holder's turn; 0: it is. */
size_t lock_entry_blockers(const struct lock_entry *entry, const struct lock_predecessors *before);

/*
 * The places of one lock, or of all where name is NULL, in order: by name, then by token. They are
 * valid until the next call on the store. mem_free the list.
 */
enum store_result lock_queue_read(struct store *s, const char *name, struct kv_reply *reply,
				  struct lock_entry **out, size_t *count_out, struct err *err);

#endif
