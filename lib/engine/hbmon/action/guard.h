/*
 * Runs a recovery command once per incident, even if several monitors request it.
 */
#ifndef ENGINE_HBMON_ACTION_GUARD_H
#define ENGINE_HBMON_ACTION_GUARD_H

#include "cli/opt.h"
#include "client/open/options.h"

struct guard_config {
	struct store_options store;
	uint64_t epoch; /* 0 to use HBMON_INCARNATION */
	int is_locked; /* this is the inner process, which runs under the lock */
};

/*
 * Run the recovery that the first operand names, unless the incident has been handled. The other
 * operands are its command, and a hook's HBMON_ variables describe the incident. Log any error, and
 * return the exit status.
 */
enum exit_code guard_recover(const struct guard_config *config, struct opt_operands operands);

#endif
