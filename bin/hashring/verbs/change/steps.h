/*
 * Implements `hashring plan --steps`, which splits a ring change into several smaller changes. The
 * node weights of the intermediate rings are interpolated between the old and the new ring, so each
 * step moves only some of the keys.
 */
#ifndef HASHRING_VERBS_CHANGE_STEPS_H
#define HASHRING_VERBS_CHANGE_STEPS_H

#include <stdint.h>

#include "os/out.h"
#include "bin/hashring/verbs/change/comparison.h"
#include "bin/hashring/verbs/ring_load.h"

enum {
	LIMIT_RING_STEPS = 100
};

struct steps_config {
	uint64_t count; /* number of steps, 2 to LIMIT_RING_STEPS */
	const char *output; /* file for each step's ring, with %n for the step number; or NULL */
	struct replica_choice replicas; /* the options with which both rings were built */
	struct comparison comparison;
};

/*
 * Print the changed weights and the share that moves for each step, and write its ring if output is
 * set. The last step is the new ring. A node that is down in the new ring is up in no step.
 *
 * Return EXIT_NO if any step exceeds comparison.max_move, or the code of comparison_check_loss if
 * that fails; all steps are still printed and written. Return EXIT_USAGE if the change cannot be
 * split. Failures are logged.
 */
enum exit_code steps_print(const struct steps_config *config, const struct loaded_ring *old,
			   const struct loaded_ring *new, struct out *out);

#endif
