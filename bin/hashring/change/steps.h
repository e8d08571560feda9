/*
 * A change of the ring in several steps: between OLD and NEW come rings whose weights lie between
 * those of both, so that each step moves a part of the keys only.
 */
#ifndef HASHRING_CHANGE_STEPS_H
#define HASHRING_CHANGE_STEPS_H

#include <stdint.h>

#include "os/out.h"
#include "bin/hashring/ring_load.h"
#include "comparison.h"

enum {
	LIMIT_RING_STEPS = 100
};

struct steps_config {
	uint64_t count; /* 2 to LIMIT_RING_STEPS */
	const char *output; /* a pattern for the ring file of each step, or NULL */
	struct comparison comparison;
};

/*
 * Prints for each step the nodes whose weight changes, and what moves. EXIT_NO when one moves more
 * than max_move. Says what is wrong.
 */
enum exit_code steps_print(const struct steps_config *config, const struct loaded_ring *old,
			   const struct loaded_ring *new, struct out *out);

#endif
