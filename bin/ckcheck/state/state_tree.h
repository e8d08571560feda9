/*
 * Identifies the directory tree that an archive's state file describes, which is the directory to
 * which the manifest's names are relative. This keeps the state file from being used for a copy of
 * the tree: verifying the original files says nothing about their copies.
 */
#ifndef CKCHECK_STATE_STATE_TREE_H
#define CKCHECK_STATE_STATE_TREE_H

#include <stdint.h>

/* All fields are hashes, and 0 if they are not recorded. */
struct state_tree {
	uint64_t home; /* the name of the state file, and the identity of its directory */
	uint64_t path; /* the absolute path of the tree */
	uint64_t route; /* its path from the state's directory, which survives a move of both */
};

/* Return the field `home` for the state file with this absolute path. */
uint64_t state_tree_home(const char *state);

/* Describe the working directory as the tree of the state file with this absolute path. */
struct state_tree state_tree_here(const char *state);

/* Compare two trees, whatever their homes are. Return true also if `then` is not recorded. */
bool state_tree_is_same(const struct state_tree *now, const struct state_tree *then);

#endif
