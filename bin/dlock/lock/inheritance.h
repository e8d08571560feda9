/*
 * Determines, for `dlock --reentrant`, which of the requested locks are already held by an
 * enclosing dlock, whose command has started this process.
 */
#ifndef DLOCK_LOCK_INHERITANCE_H
#define DLOCK_LOCK_INHERITANCE_H

#include <stdint.h>

#include "client/recipes/locked_run.h"

/* The requested locks, divided by whether the enclosing dlock holds them. */
struct inheritance {
	const char *held, *missing; /* a name of each kind, or NULL if there is none */
	const char *weaker; /* a name that is held, but not in a sufficient mode, or NULL */
	const struct lock_options *wanted;
	uint64_t token;
	enum store_result result; /* of the last read */
	struct err err;
};

/*
 * Find out which of the locks the innermost enclosing dlock holds. That dlock would also terminate
 * this process if they were lost.
 *
 * The environment may be stale, or may refer to another store with the same token values, so the
 * store must confirm a holder with both this token and this lease.
 */
void inheritance_find(const struct locked_run_options *hold, struct inheritance *out);

#endif
