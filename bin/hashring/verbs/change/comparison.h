/*
 * Reports which keys move to other nodes when one ring replaces another, for `hashring plan` and
 * `hashring node`.
 */
#ifndef HASHRING_VERBS_CHANGE_COMPARISON_H
#define HASHRING_VERBS_CHANGE_COMPARISON_H

#include <stdint.h>

#include "cli/opt.h"
#include "bin/hashring/movement/diff.h"
#include "bin/hashring/verbs/ring_load.h"
#include "bin/hashring/verbs/verbs.h"

enum {
	COMPARISON_ALL = 100000 /* 100 percent, in the unit of max_move */
};

struct comparison {
	/*
	 * reads_keys: measure with the keys on standard input instead of the whole key space.
	 * lists_keys: print each key that moves instead of totals; requires reads_keys.
	 */
	int reads_keys, lists_keys;
	int is_manifest; /* the keys are the paths in a checksum manifest; requires reads_keys */
	int is_json;
	struct record_choice records;
	uint64_t max_move; /* share of the data allowed to move, in thousandths of a percent */
	bool has_steps; /* max_move applies to each step of `plan --steps` */
	uint64_t rate; /* bytes per second, to estimate the transfer time; 0: no estimate */
};

/*
 * Compare two rings that have the same number of replicas. Print the moves to out, and a summary to
 * standard error. If the moves exceed max_move, or the keys are too unrepresentative to check it,
 * list no individual keys and return EXIT_NO. If comparison_check_loss fails, print all moves and
 * return its code. With reads_keys, empty or invalid input gives EXIT_MALFORMED. If
 * comparison_check_estimate fails, print no moves and return EXIT_USAGE. All failures are logged.
 */
enum exit_code comparison_print(const struct comparison *config, const struct loaded_ring *old,
				const struct loaded_ring *new, struct out *out);

/*
 * Warn if the totals are an unreliable estimate. Such an estimate cannot be compared with max_move,
 * so if that limit is set, also log an error and return EXIT_USAGE.
 */
enum exit_code comparison_check_estimate(const struct comparison *config,
					 const struct diff_totals *totals);

/* Log an error and return EXIT_NO if moved, a fraction of the data, exceeds max_move. */
enum exit_code comparison_check_limit(const struct comparison *config, double moved);

/*
 * Report the keys that have no surviving replica, and return EXIT_NO if there are any. With one
 * replica, only warn: such a ring is usually a cache, which loses keys whenever a node fails.
 * Log an error and return EXIT_USAGE if random keys may have missed such a key.
 */
enum exit_code comparison_check_loss(const struct diff_totals *totals, uint32_t replicas);

#endif
