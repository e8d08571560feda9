/*
 * Compacts the store's history: it makes the revisions before a given one unreadable, and frees the
 * versions of keys that only those revisions needed. The versions are freed in small steps, which
 * is called scrubbing. Private to core/kv.
 */
#ifndef CORE_KV_COMPACT_H
#define CORE_KV_COMPACT_H

#include <stddef.h>
#include <stdint.h>

#include "core/kv/kv.h"

/*
 * Make revision the oldest readable revision, and do the first scrub step. Return KV_OK,
 * KV_ERR_COMPACTED if revision is at or below the compacted revision, or KV_ERR_FUTURE_REVISION.
 */
enum kv_error kv_compact(struct kv *kv, uint64_t revision);

/*
 * Return true if the newest change, which must exist, is a put of the key in which Kubernetes
 * records the revision that it will compact to in five minutes.
 */
bool kv_is_compaction_announced(const struct kv *kv);

/* Set kv->client_compaction_ms. */
void kv_set_client_compaction(struct kv *kv, uint64_t time_ms);

/* Set kv->watch_floor. */
void kv_set_watch_floor(struct kv *kv, uint64_t revision);

/* Scrub up to `steps` changes for the latest compaction. */
void kv_scrub(struct kv *kv, size_t steps);

/* Return the number of changes that remain to be scrubbed. */
uint64_t kv_scrub_left(const struct kv *kv);

/* Free the hidden versions of up to `steps` keys, unless a snapshot is open. */
void kv_scrub_hidden(struct kv *kv, size_t steps);

#endif
