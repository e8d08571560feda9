/*
 * Chooses and opens the directories outside which `ckcheck update` and `scrub` refuse to access the
 * files that a manifest lists. These directories, together called the tree, are:
 *
 * - the directories that are given as operands;
 * - the operands of earlier updates, which the state file records;
 * - the working directory, for entries that are in none of those.
 *
 * If another user can change the manifest or the state file, neither may widen the tree. The tree
 * is then only the operands, or the working directory if there are no operands.
 */
#ifndef CKCHECK_LINES_MANIFEST_TREE_H
#define CKCHECK_LINES_MANIFEST_TREE_H

#include "base/exit.h"
#include "base/span.h"
#include "cli/opt.h"

struct manifest_edit;
struct manifest_edit_line;

struct manifest_tree_config {
	struct opt_operands directories;
	bool follows_links; /* read through trusted links, for update -L; scrub obeys the state */
	bool is_forced; /* take over a state that belongs to another tree */
	bool is_restoring; /* in place of a recorded directory that is gone, use the one above it */
};

/*
 * Return the operand under which an earlier update found the line's file, as a prefix of its name.
 * The result is empty for the working directory.
 */
struct span manifest_tree_recorded_root(const struct manifest_edit_line *line);

/*
 * Make the working directory the tree of the state (state_tree.h). If the state belongs to another
 * tree and `is_forced` is not set, log that and return false.
 */
bool manifest_tree_claim_state(struct manifest_edit *edit, bool is_forced);

/*
 * Open edit->tree from the current working directory, and restrict the writes of this thread to it
 * and to the archive's own files. Return EXIT_YES, or log an entry that lies outside the tree and
 * return EXIT_DENIED. If any name is relative, first claim the state, or return EXIT_USAGE.
 */
enum exit_code manifest_tree_open(struct manifest_edit *edit,
				  const struct manifest_tree_config *config);

#endif
