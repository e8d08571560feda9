/*
 * Reports which keys move between two rings, for the verbs plan and node.
 */
#ifndef HASHRING_CHANGE_COMPARISON_H
#define HASHRING_CHANGE_COMPARISON_H

#include <stdint.h>

#include "cli/opt.h"
#include "bin/hashring/ring_load.h"
#include "bin/hashring/verbs.h"

enum {
	COMPARISON_ALL = 100000 /* 100 percent, in the unit of max_move */
};

struct comparison {
	int reads_keys, lists_keys; /* lists_keys requires reads_keys */
	int is_json;
	struct record_choice records;
	uint64_t max_move; /* in thousandths of a percent */
	uint64_t rate; /* bytes per second; 0 if not specified */
	uint64_t step; /* if nonzero, print only the summary, labeled with this step number */
};

/*
 * Print the moves from old to new to out, and a summary to standard error. Return EXIT_NO if they
 * exceed max_move. All failures are logged.
 */
enum exit_code comparison_print(const struct comparison *config, const struct loaded_ring *old,
				const struct loaded_ring *new, struct out *out);

#endif
