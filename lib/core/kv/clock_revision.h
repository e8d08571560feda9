/*
 * Derives a revision from the wall clock. A store that may have lost changes, for example in a
 * restore, continues at this revision so that it never reuses a revision or fencing token.
 *
 * The revision is 100 for each millisecond since 2026-01-01 UTC. It exceeds every lost revision,
 * unless the store has averaged more than 100,000 changes per second.
 *
 * The factor keeps the revision within 14 digits until 2057. Lua writes longer numbers with an
 * exponent, so clients such as APISIX cannot use them. The Redis and PostgreSQL backends (store.lua
 * and schema.sql) use the same formula, because copying a store carries its revisions to another
 * backend.
 */
#ifndef CORE_KV_CLOCK_REVISION_H
#define CORE_KV_CLOCK_REVISION_H

#include <stdint.h>

/* Return the revision, at least 1, for a wall-clock time in milliseconds since 1970. */
static inline uint64_t kv_clock_revision(uint64_t wall_ms)
{
	const uint64_t start_ms = UINT64_C(1767225600000);

	return wall_ms > start_ms ? (wall_ms - start_ms) * 100 : 1;
}

#endif
