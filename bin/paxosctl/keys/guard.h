/*
 * A write that happens only if a key is as expected: the transaction behind put and del.
 */
#ifndef PAXOSCTL_KEYS_GUARD_H
#define PAXOSCTL_KEYS_GUARD_H

#include <stdbool.h>
#include <stdint.h>

#include "bin/paxosctl/common.h"

struct guard {
	struct span key;
	bool is_absent; /* it does not exist */
	bool has_revision; /* it was last changed at this one; 0 is as is_absent */
	bool has_value; /* it has this value */
	uint64_t revision;
	struct span value;
};

/*
 * Runs op, alone or under its guard. EXIT_NO, without a word, where the guard refused it. The
 * result of op is the last one of the reply.
 */
enum exit_code guard_run(struct store *s, const struct guard *g, struct kv_op op,
			 struct kv_reply *reply);

#endif
