/*
 * Conditional writes (compare-and-swap) for `paxosctl put` and `paxosctl del`.
 */
#ifndef PAXOSCTL_VERBS_KEYS_GUARD_H
#define PAXOSCTL_VERBS_KEYS_GUARD_H

#include <stdint.h>

#include "bin/paxosctl/verbs/common.h"

struct guard {
	struct span key;
	bool is_absent; /* the key must not exist */
	bool has_revision; /* the key must have been last modified at revision; 0: absent */
	bool has_value; /* the key must have value */
	uint64_t revision;
	struct span value;
};

/*
 * Run op if all conditions of g hold. The last result in reply is that of op. Return EXIT_YES, or
 * EXIT_NO without a message if a condition fails. Other errors are printed and returned as an exit
 * status.
 */
enum exit_code guard_run(struct store *s, const struct guard *g, struct kv_op op,
			 struct kv_reply *reply);

#endif
