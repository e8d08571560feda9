/*
 * Reference-counted payloads of log entries. The consensus core sees only the embedded core_blob.
 * Empty payloads are not counted, so any core_blob of size 0, including the core's own, may be
 * passed to these functions, except blob_reload.
 *
 * Once an entry is applied and durable, its bytes may be evicted while references remain. data is
 * then NULL, and replica/log reloads the bytes from disk on demand.
 */
#ifndef CORE_CLUSTER_BLOB_H
#define CORE_CLUSTER_BLOB_H

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "core/consensus/core.h"

/* Return a new blob, with one reference, that holds a copy of head followed by tail. */
const struct core_blob *blob_new(struct span head, struct span tail);

/* Add a reference and return blob, which may be NULL. */
const struct core_blob *blob_ref(const struct core_blob *blob);

/* Drop a reference, and free the blob if it was the last. blob may be NULL. */
void blob_unref(const struct core_blob *blob);

static inline struct span blob_span(const struct core_blob *blob)
{
	return span_of(blob->data, blob->size);
}

/*
 * Return a hash of the bytes for traces, or 0 if blob is empty or NULL. The hash is cached, so it
 * remains available after eviction, but the first call must precede eviction.
 */
uint64_t blob_fingerprint(const struct core_blob *blob);

/*
 * Return a new blob whose fingerprint is mark, for replaying a trace, which records fingerprints
 * instead of payloads. mark must be nonzero. bytes must not be empty; it is borrowed and must
 * outlive the blob.
 */
const struct core_blob *blob_with_fingerprint(struct span bytes, uint64_t mark);

/* Free the bytes but keep the size. */
void blob_evict(const struct core_blob *blob);

/* Restore an evicted blob from a copy of bytes, which must have the original size. */
void blob_reload(const struct core_blob *blob, struct span bytes);

#endif
