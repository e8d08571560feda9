/*
 * What moves between two rings, as rows and sums: for every verb that changes one.
 */
#ifndef HASHRING_CHANGE_COMPARISON_H
#define HASHRING_CHANGE_COMPARISON_H

#include <stdint.h>

#include "cli/opt.h"
#include "bin/hashring/ring_load.h"
#include "bin/hashring/verbs.h"

enum {
	COMPARISON_ALL = 100000 /* as max_move: 100 per cent */
};

struct comparison {
	int reads_keys, lists_keys; /* the second only with the first */
	int is_json;
	struct record_choice records;
	uint64_t max_move; /* thousandths of a per cent */
	uint64_t rate; /* bytes a second; 0: not given */
	uint64_t step; /* of several, whose sum alone is wanted; 0: there is only one */
};

/* EXIT_NO when more than max_move moves, and says so. */
enum exit_code comparison_print(const struct comparison *config, const struct loaded_ring *old,
				const struct loaded_ring *new, struct out *out);

#endif
