/*
 * The revision at which a store continues if it may have lost changes: 100 for each millisecond
 * since 2026-01-01 UTC. It exceeds every lost revision, unless the store has averaged more than
 * 100,000 changes per second.
 *
 * It has at most 14 digits until 2057. Lua writes longer numbers with an exponent, so clients such
 * as APISIX cannot use them. A copy carries revisions from one store to another, so store.lua and
 * schema.sql use the same formula.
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
