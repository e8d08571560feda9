/*
 * The contents of an etcd snapshot. Private to core/kv.
 *
 * A snapshot is a bbolt file (codec/bolt) followed by its SHA-256. The file member/snap/db in
 * etcd's data directory is the same without the hash. These buckets hold the store:
 *
 * - key: the history. Each key is a revision, and each value a KeyValue message. An empty value,
 *   which `etcdutl snapshot restore --bump-revision` writes, only advances the revision.
 * - meta: finishedCompactRev and scheduledCompactRev, whose values are revisions.
 * - lease: a Lease message for each ID.
 * - auth: authEnabled (one byte) and authRevision.
 * - authUsers and authRoles: a User or Role message for each name.
 *
 * A revision is a u64, '_', and the position within the revision as a u64, followed by 't' for a
 * deletion. Integers outside messages are big-endian.
 */
#ifndef CORE_KV_ETCD_FORMAT_H
#define CORE_KV_ETCD_FORMAT_H

enum {
	ETCD_REVISION_BYTES = 17
};

/* The field numbers of each message, and their types for flat_message_read. */

#define ETCD_KV_TYPES "biiibi"
enum {
	ETCD_KV_KEY = 1,
	ETCD_KV_CREATE_REVISION,
	ETCD_KV_MOD_REVISION,
	ETCD_KV_VERSION,
	ETCD_KV_VALUE,
	ETCD_KV_LEASE
};

#define ETCD_LEASE_TYPES "iii"
enum {
	ETCD_LEASE_ID = 1,
	ETCD_LEASE_TTL,
	ETCD_LEASE_REMAINING_TTL
};

#define ETCD_USER_TYPES "bbbb"
enum {
	ETCD_USER_NAME = 1,
	ETCD_USER_PASSWORD,
	ETCD_USER_ROLE, /* repeated */
	ETCD_USER_OPTIONS
};

#define ETCD_OPTIONS_TYPES "i"
enum {
	ETCD_OPTIONS_NO_PASSWORD = 1
};

#define ETCD_ROLE_TYPES "bb"
enum {
	ETCD_ROLE_NAME = 1,
	ETCD_ROLE_PERMISSION /* repeated */
};

#define ETCD_PERMISSION_TYPES "ibb"
enum {
	ETCD_PERMISSION_ACCESS = 1, /* as enum kv_access */
	ETCD_PERMISSION_KEY,
	ETCD_PERMISSION_END
};

/* The keys of the bucket `alarm` are messages. */
#define ETCD_ALARM_TYPES "ii"
enum {
	ETCD_ALARM_MEMBER = 1,
	ETCD_ALARM_TYPE
};

/* The values of ETCD_ALARM_TYPE. */
enum {
	ETCD_ALARM_NOSPACE = 1,
	ETCD_ALARM_CORRUPT = 2
};

#endif
