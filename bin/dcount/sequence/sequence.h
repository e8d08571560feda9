/*
 * Issues unique numbers from a counter (a sequence), for `dcount next`.
 *
 * To save requests to the store, a caller can reserve a block of numbers at once, and keep the
 * block in a local file from which later calls take their numbers. If the file is lost, the rest of
 * its block is never issued.
 */
#ifndef DCOUNT_SEQUENCE_SEQUENCE_H
#define DCOUNT_SEQUENCE_SEQUENCE_H

#include <stdint.h>

#include "base/exit.h"
#include "client/open/options.h"

struct sequence_options {
	const struct store_options *store; /* opened only if numbers must be reserved */
	const char *file; /* caches a block of numbers, or NULL */
	uint64_t block; /* numbers to reserve at a time for file */
	const char *call; /* idempotency key, or NULL; not with file */
	uint64_t kept_s; /* retention of the idempotency key; 0: forever */
};

/*
 * Issue the next number of the named sequence. Failures are logged. The status is that of
 * rule_apply or of a file error; EXIT_MALFORMED if the file is corrupt, or belongs to another
 * counter or store.
 */
enum exit_code sequence_next(const struct sequence_options *options, const char *name,
			     int64_t *out);

#endif
