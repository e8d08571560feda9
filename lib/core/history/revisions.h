/*
 * Checks a history of operations on a store for linearizability, using the revisions that the store
 * returned with its responses. The revisions determine the order of the operations, so no search is
 * needed, and the check takes O(n log n) time regardless of concurrency.
 *
 * The rules are:
 *
 * - A response is not older than any response that preceded its call.
 * - Each change to a key has its own revision.
 * - A read returns the value and revision of the last change at or before its own revision.
 * - A swap replaces the value that it expected.
 *
 * A change with an unknown outcome is placed at the revision at which a read observed its value, or
 * else just before the swap that replaced it, so clients must write each value to a key only once.
 * The history must use the model kv, and its keys must initially be absent.
 */
#ifndef CORE_HISTORY_REVISIONS_H
#define CORE_HISTORY_REVISIONS_H

#include "core/history/history.h"

enum history_revisions_result {
	HISTORY_HOLDS,
	HISTORY_FAILS,
	HISTORY_NO_REVISIONS /* a response has no revision, so the history cannot be checked */
};

struct history_violation {
	const char *what; /* static description of what op did wrong */
	const struct history_op *op, *other; /* other is the conflicting operation, or NULL */
};

/*
 * Check a history on which history_end has succeeded. Unless the result is HISTORY_HOLDS, fill in
 * *out, whose operations are owned by h.
 */
enum history_revisions_result history_check_revisions(const struct history *h,
						      struct history_violation *out);

#endif
