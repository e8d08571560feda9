/*
 * Reference-counted buffers (blobs) for the payloads of replicated log entries. The consensus core
 * sees only a struct core_blob, a pointer and a size, which is embedded in each buffer.
 *
 * Empty payloads have no reference count. Any core_blob of size 0, even one that the consensus core
 * has created, may therefore be passed to all of these functions except blob_reload.
 *
 * To save memory, the bytes of an entry that is applied and durable may be evicted while references
 * remain. The blob's data pointer is then NULL, and replica/log reloads the bytes from disk on
 * demand.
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
