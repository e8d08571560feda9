/*
 * Limits of the key-value store. They must be identical on all members.
 */
#ifndef CORE_KV_REQUEST_LIMIT_H
#define CORE_KV_REQUEST_LIMIT_H

enum {
	LIMIT_KV_ENTRY_BYTES = 5 << 20, /* size of a log entry: the largest request, encoded */
	LIMIT_KV_KEY_BYTES = 1 << 16, /* size of a key or range end */
	/* The next two are defaults for admission. The store itself accepts their ceilings. */
	LIMIT_KV_TXN_OPS = 128, /* operations in a transaction's list, plus the enclosing lists */
	LIMIT_KV_TXN_OPS_ALL = 1024, /* operations in all lists of a transaction together */
	LIMIT_KV_TXN_OPS_CEILING = 4096,
	LIMIT_KV_TXN_OPS_ALL_CEILING = 1 + 2 * LIMIT_KV_TXN_OPS_CEILING, /* two full lists */
	LIMIT_KV_TXN_DEPTH = 16, /* nesting depth, including the outermost transaction */
	LIMIT_KV_WORK_BYTES = 32 << 20, /* work budget of a request (core/kv/work.h) */
	LIMIT_LEASE_S = 366 * 24 * 3600, /* longest TTL that the API grants */
	LIMIT_KV_LEASES = 1 << 20, /* leases per store */
	LIMIT_KV_AUTH_BYTES = 1 << 20, /* users, roles and permissions together */
	LIMIT_KV_SCRUB_STEP = 1024 /* changes that compaction processes per log entry */
};

#endif
