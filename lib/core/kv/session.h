/*
 * Client sessions, which make requests idempotent by caching each client's recent results. Private
 * to core/kv.
 *
 * A session starts with the client's request number 1. It keeps the results of the
 * LIMIT_KV_SESSION_RESULTS highest sequence numbers, so a client may have that many requests in
 * flight. They may arrive in any order, except that number 1 must be first.
 *
 * The least recently used session is evicted, with all its results, when there would be more than
 * LIMIT_KV_SESSIONS sessions or more than LIMIT_KV_SESSION_BYTES of results.
 *
 * The retry of an evicted client's first request must not start a new session, or the request would
 * be applied twice. Client IDs must therefore increase over time, for example as a millisecond
 * timestamp followed by random bits. The store remembers the highest evicted ID, called the session
 * floor, and rejects an unknown ID at or below it with KV_ERR_SESSION_EXPIRED. This also rejects a
 * new client whose first request was delayed for that long. The client then picks a new ID.
 */
#ifndef CORE_KV_SESSION_H
#define CORE_KV_SESSION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"
#include "collections/tree.h"
#include "core/kv/kv.h"

struct kv_session_result {
	uint64_t sequence;
	size_t size;
	char *bytes;
};

struct kv_session {
	uint64_t client;
	uint64_t used_index; /* index of the last entry that used it; unique among sessions */
	uint64_t forgotten; /* highest sequence number whose result was evicted */
	struct kv_session *older, *newer; /* LRU list, ordered by used_index */
	struct tree_node *node;
	struct kv_session_result *results; /* sorted by sequence number */
	uint32_t count, cap;
};

/*
 * Return true if the request must be applied now. Otherwise, fill in reply with the cached
 * response, KV_ERR_SESSION_EXPIRED or KV_ERR_SEQUENCE_OLD. The entry must have a nonzero client and
 * sequence number.
 */
bool kv_session_begin(struct kv *kv, const struct kv_entry *entry, struct kv_reply *reply);

/* Cache the response to a request for which kv_session_begin returned true. */
void kv_session_keep(struct kv *kv, const struct kv_entry *entry, const struct kv_reply *reply);

/* Add a session as the most recently used one. Return NULL if the client already has one. */
struct kv_session *kv_session_restore(struct kv *kv, uint64_t client, uint64_t used_index,
				      uint64_t forgotten);

/* Add a result from a snapshot. Its sequence number must be higher than the earlier ones. */
void kv_session_restore_result(struct kv *kv, struct kv_session *session, uint64_t sequence,
			       struct span bytes);

/* Raise the session floor to client, which must be above the current floor. */
void kv_session_restore_floor(struct kv *kv, uint64_t client);

/* Free all sessions. */
void kv_session_release_all(struct kv *kv);

#endif
