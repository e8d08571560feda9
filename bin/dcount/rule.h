/*
 * Changes of counters, by rules: a read, and a write on condition that nothing came between. When
 * its answer gets lost the mark of the call tells, in the history of the key, whether it happened,
 * so it is never done twice.
 */
#ifndef DCOUNT_RULE_H
#define DCOUNT_RULE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/exit.h"
#include "client/store.h"

struct rule {
	bool is_sum; /* amount is added; else it is the new value */
	int64_t amount;
	uint64_t shards; /* of a sum: over how many keys such changes are spread; 0 or 1: one */
	bool has_expected; /* only if the value is this one */
	bool has_most; /* only if the new value is not above this one */
	int64_t expected, most;
	const char *call; /* the caller's name for this change, or NULL: the same is done once */
	uint64_t kept_s; /* how long the name is remembered; 0: for ever */
	uint64_t ttl_s; /* after which the counter is deleted; 0: as it was before */
	bool is_sequence; /* its numbers are given out: restoring an old state must lift them */
	bool is_temporary; /* after which this change alone is: it is a key of its own */
};

struct change {
	int64_t before, after;
};

/*
 * Changes a counter; one that does not exist is 0. EXIT_NO where the rule says no; all else but
 * EXIT_YES has been told on stderr.
 */
enum exit_code rule_apply(struct store *s, const char *name, const struct rule *rule,
			  struct change *out);

#endif
