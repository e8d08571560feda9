/*
 * Computes which replicas must be copied between nodes when one ring replaces another.
 *
 * The nodes of the two rings are matched by address. A key must be copied to each node that stores
 * the key in the new ring but not in the old ring. If only the order of a key's nodes changes,
 * nothing is copied.
 *
 * Each node that gains a replica is paired with a node that loses its replica of that key, in the
 * same zone if possible. The losing node is also the source of the copy, unless it is down in the
 * new ring.
 *
 * Call diff_init, then diff_add_all or diff_add_keys, and then diff_finish.
 */
#ifndef HASHRING_MOVEMENT_DIFF_H
#define HASHRING_MOVEMENT_DIFF_H

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "bin/hashring/movement/moves.h"
#include "bin/hashring/placement/loaded_ring.h"

struct diff_totals {
	/* Fractions of all replicas: */
	double moved;
	double needless; /* leave one unchanged node for another */
	double ideal; /* would move if both rings were as even as possible */

	/* Fractions of all keys: */
	double copied; /* need at least one copy */
	double reowned; /* have a different first node */
	double stranded; /* have all their old replicas on nodes that are down in the new ring */

	uint64_t keys; /* number of keys counted; 0 if arcs were compared */
	uint64_t bytes; /* total size of the copies; saturates */
	bool is_estimate; /* random keys were counted */
	bool may_miss_loss; /* real keys may be stranded even if no random key was */
	const char *estimate_problem; /* why random keys or arcs misrepresent real keys, or NULL */
};

/* A callback for each copy that diff_add_keys finds. key is an index into its batch. */
typedef void diff_copy_fn(void *arg, size_t key, const struct ring_route *route);

struct diff_side {
	const struct loaded_ring *loaded;
	uint32_t *index_in_other; /* each node's index in the other ring, or PAIRS_NONE */
	bool *is_unchanged; /* per node: it has the same weight and placement in both rings */
	uint32_t *nodes; /* private: lookup results for one batch */
};

struct ring_diff {
	struct diff_side old, new;
	uint32_t replicas;
	struct moves moves; /* complete and sorted after diff_finish */
	struct diff_totals totals; /* complete after diff_finish */
	diff_copy_fn *listener; /* private, as is its argument */
	void *listener_arg;
};

/*
 * Start comparing two rings, which must have the same number of replicas and outlive d. Release d
 * with diff_release.
 */
void diff_init(struct ring_diff *d, const struct loaded_ring *old, const struct loaded_ring *new);
void diff_release(struct ring_diff *d);

/* Make diff_add_keys call fn for each copy. */
void diff_listen(struct ring_diff *d, diff_copy_fn *fn, void *arg);

/* Count at most INPUT_BATCH keys. bytes has the size of each, or is NULL. */
void diff_add_keys(struct ring_diff *d, const struct span *keys, const uint64_t *bytes,
		   size_t count);

/* Count the whole key space: exactly if the rings' arcs can be compared, or else by random keys. */
void diff_add_all(struct ring_diff *d);

/* Compute the shares and totals. Nothing can be added afterwards. */
void diff_finish(struct ring_diff *d);

/* Log a warning if the totals have an estimate_problem. */
void diff_warn_if_unreliable(const struct diff_totals *totals);

/* Return true if a replica on this route leaves one unchanged node for another. */
bool diff_is_needless(const struct ring_diff *d, const struct ring_route *route);

#endif
