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

/* Free the bytes but keep the size. */
void blob_evict(const struct core_blob *blob);

/* Restore an evicted blob from a copy of bytes, which must have the original size. */
void blob_reload(const struct core_blob *blob, struct span bytes);

#endif
