/*
 * Exports the store in etcd's snapshot format. The export runs in short steps, between which log
 * entries may be applied, and shows the store as it was when the export was opened.
 *
 * The snapshot contains the revision, the compacted revision, the history, the leases, the users
 * and the roles. The owners of leases have no equivalent in etcd and are left out.
 *
 * An export counts as the store's one open snapshot (core/kv/snapshot/snapshot.h). It needs 24
 * bytes of memory for each version, and a copy of the leases, users and roles.
 */
#ifndef CORE_KV_ETCD_EXPORT_H
#define CORE_KV_ETCD_EXPORT_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "core/kv/kv.h"

enum {
	KV_ETCD_EXPORT_ROOM_BYTES = 11 << 20
};

struct kv_etcd_export;

/* Start an export. Return NULL if another export or snapshot is open. */
struct kv_etcd_export *kv_etcd_export_open(struct kv *kv);

/*
 * Do a bounded amount of work, append the resulting bytes to out, and return true if more remains.
 * The first calls append nothing. out must have room for wanted + KV_ETCD_EXPORT_ROOM_BYTES.
 */
bool kv_etcd_export_read(struct kv_etcd_export *e, struct buf *out, size_t wanted);

/* Return the number of bytes that remain. It is valid once some have been read. */
uint64_t kv_etcd_export_remaining(const struct kv_etcd_export *e);

/* Close and free an export, even if it was not read to the end. e may be NULL. */
void kv_etcd_export_close(struct kv_etcd_export *e);

#endif
