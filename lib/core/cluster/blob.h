/*
 * Payloads of log entries, counted by their users. The consensus core sees the struct core_blob in
 * front. An empty payload is never counted: any core_blob of size 0 will do, the core's own too.
 *
 * The bytes of an entry that is applied and on disk may be dropped while others still hold the
 * blob: data is NULL then, and replica/log reads them again from the log where they are wanted.
 */
#ifndef CORE_CLUSTER_BLOB_H
#define CORE_CLUSTER_BLOB_H

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "core/consensus/core.h"

/* A new one with one user, of head and tail joined. */
const struct core_blob *blob_new(struct span head, struct span tail);

/* One user more; gives the blob back. NULL is fine, and stays NULL. */
const struct core_blob *blob_ref(const struct core_blob *blob);

/* One user less; the last one frees it. NULL is fine. */
void blob_unref(const struct core_blob *blob);

static inline struct span blob_span(const struct core_blob *blob)
{
	return span_of(blob->data, blob->size);
}

/*
 * A hash of its bytes for traces, worked out once: it is known when they are forgotten. 0 for an
 * empty payload, and for NULL.
 */
uint64_t blob_fingerprint(const struct core_blob *blob);

/*
 * For the replay of a trace, which has marks in place of bytes: a payload with that mark. `bytes`
 * stand for its own, and outlive it.
 */
const struct core_blob *blob_with_fingerprint(struct span bytes, uint64_t mark);

/* Frees the bytes and keeps the size; gives them back, size of them, which are copied. */
void blob_evict(const struct core_blob *blob);
void blob_reload(const struct core_blob *blob, struct span bytes);

#endif
