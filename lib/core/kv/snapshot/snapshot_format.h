/*
 * The format of a snapshot of the key-value store. Private to core/kv.
 *
 * A snapshot is a sequence of frames. Each consists of a u32 size (of the rest of the frame), a u8
 * type, and the type's fields. The frames appear in this order:
 *
 * - One HEAD.
 * - A WATCH_FLOOR, after a restore or a requested compaction: no watch resumes before this
 *   revision.
 * - A CLIENT_COMPACTION, if a client has ever compacted: the time at which one last did.
 * - A LIMIT, if a work limit for requests is set.
 * - An AUTH, if users or roles were ever changed.
 * - A TICKS, if the store has counted any of the ticks that age leases (core/kv/lease.h).
 * - The LEASEs, by ID.
 * - The KEYs in order, each followed by its VERSIONs by revision.
 * - One END.
 *
 * Integers are big-endian. Some fields of HEAD need explanation:
 *
 * - index: the applied index.
 * - compact: the compacted revision.
 * - kept: the number of changes that compaction has processed but left in the change queue
 *   (core/kv/changes.h), because a watch may start at the compacted revision.
 * - first, sub: the revision and sub-revision of the oldest change in that queue; 0 if it is empty.
 * - hash: the result of kv_hash.
 */
#ifndef CORE_KV_SNAPSHOT_SNAPSHOT_FORMAT_H
#define CORE_KV_SNAPSHOT_SNAPSHOT_FORMAT_H

#include "core/kv/request/limit.h"

/* The types 3, 4 and 9 are unused. */
enum kv_frame {
	KV_FRAME_HEAD = 1, /* format, index, revision, compact, time, kept, first, sub, hash */
	KV_FRAME_LEASE = 2, /* id, ttl, renewal, owner, ticks; final zeros of these two omitted */
	KV_FRAME_KEY = 5, /* the key */
	KV_FRAME_VERSION = 6, /* mod, sub, create, version, lease, the value */
	KV_FRAME_END = 7, /* number of keys, number of versions */
	KV_FRAME_AUTH = 8, /* users and roles */
	KV_FRAME_LIMIT = 10, /* work budget per request */
	KV_FRAME_CLIENT_COMPACTION = 11, /* time */
	KV_FRAME_WATCH_FLOOR = 12, /* revision */
	KV_FRAME_TICKS = 13 /* count */
};

enum {
	KV_SNAPSHOT_FORMAT = 1,
	KV_HEAD_BYTES = 4 + 8 * 7 + 4,
	KV_LEASE_BYTES = 24,
	KV_LIMIT_BYTES = 8,
	KV_CLIENT_COMPACTION_BYTES = 8,
	KV_WATCH_FLOOR_BYTES = 8,
	KV_TICKS_BYTES = 8,
	KV_VERSION_BYTES = 36, /* plus the value */
	KV_END_BYTES = 16,
	/* The largest frame, excluding its size prefix: a version with a maximum-size value. */
	KV_FRAME_BYTES_MAX = 1 + KV_VERSION_BYTES + LIMIT_KV_ENTRY_BYTES
};

#endif
