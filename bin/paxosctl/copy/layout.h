/*
 * Classifies the keys that holdfast's tools keep in a store, so that `paxosctl copy` can tell
 * ordinary data from keys that belong to a running process or to one particular store. The formats
 * of the keys are described in client/recipes and in bin/dcount/counter/counter.h.
 *
 * A copy that is not limited to one namespace includes all namespaces, so a key may start with a
 * namespace prefix.
 *
 * A copied key gets a new version, new revisions and a new lease ID. No tool relies on a key's
 * version or revisions from one invocation to the next, except that the create revision of a lock
 * is its fencing token. Only the keys of locks and elections, and one key of tpc-coord, contain a
 * lease ID.
 *
 * The key with which `dlock --stop-on-failure` halts a lock is ordinary data, so a halted lock
 * stays halted in the destination. The holder's fencing token is part of that key's name, and so
 * survives the copy. While the command still runs, the holder's key in the lock's queue shows that
 * the lock is in use.
 */
#ifndef PAXOSCTL_COPY_LAYOUT_H
#define PAXOSCTL_COPY_LAYOUT_H

#include <stdint.h>

#include "core/kv/request/reply.h"

enum layout_kind {
	LAYOUT_DATA,
	LAYOUT_ACTIVE, /* a lock, an election, a running request or an unfinished transaction */
	LAYOUT_CACHE /* valid only in its own store, and recreated when it is needed */
};

/* Classify a key. */
enum layout_kind layout_kind_of(const struct kv_item *item);

/* Return whether key holds an identity of the store; see client/step/binding.h. */
bool layout_is_identity(struct span key);

/* Return the main key of the counter to which key belongs, or an empty span for other keys. */
struct span layout_counter_of(struct span key);

/*
 * If key is the record, the output or a step of a request, return the request's kind, as for
 * request_record_init, and set *name to its idempotency key. Otherwise, return NULL.
 */
const char *layout_request_of(struct span key, struct span *name);

struct layout_counter {
	int64_t value;
	bool is_sequence; /* dcount next has issued its numbers */
};

/* Sum all keys of a counter. Malformed values count as 0. */
struct layout_counter layout_counter_sum(const struct kv_reply *keys);

#endif
