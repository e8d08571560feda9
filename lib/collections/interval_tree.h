/*
 * An interval tree: stores half-open ranges of byte-string keys, and finds a range that contains a
 * given key in expected logarithmic time. Keys are ordered bytewise, as by span_compare. Intervals
 * may overlap or be equal.
 *
 * The tree allocates nothing. The caller owns the intervals and their keys, which must neither move
 * nor change while they are in the tree.
 */
#ifndef COLLECTIONS_INTERVAL_TREE_H
#define COLLECTIONS_INTERVAL_TREE_H

#include <stdint.h>

#include "base/span.h"

struct interval {
	struct span first; /* the smallest key in the interval */
	struct span end; /* the smallest key above the interval; empty: there is no upper bound */
	struct interval *up, *child[2]; /* private */
	struct span highest_end; /* private: of this subtree */
	uint64_t priority; /* private */
};

struct interval_tree {
	struct interval *root; /* NULL if the tree is empty */
	uint64_t seed; /* for balancing; keep it secret if clients choose the intervals */
};

/* Insert an interval that is not in a tree. */
void interval_tree_add(struct interval_tree *t, struct interval *interval);

/* Remove an interval that is in the tree. */
void interval_tree_remove(struct interval_tree *t, struct interval *interval);

/* Return any one of the intervals that contain key, or NULL if there is none. */
struct interval *interval_tree_find(const struct interval_tree *t, struct span key);

#endif
