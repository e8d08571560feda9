/*
 * Chooses the directories to which update and scrub are confined, and opens them as the tree of a
 * loaded manifest. They are:
 *
 * - the operands;
 * - for other entries, the operands of the update that recorded them, which the state remembers;
 * - for the remaining entries, the working directory.
 *
 * A manifest that another user can change chooses nothing: its tree is the operands, or without
 * operands the working directory.
 */
#ifndef INTEGRITY_MANIFEST_MANIFEST_TREE_H
#define INTEGRITY_MANIFEST_MANIFEST_TREE_H

#include <stdbool.h>

#include "base/exit.h"
#include "cli/opt.h"

struct manifest_edit;

/*
 * Open l->tree from the current working directory, and restrict the writes of this thread to it and
 * to the archive's own files. Return EXIT_YES, or log an entry that lies outside the tree and
 * return EXIT_DENIED.
 */
enum exit_code manifest_tree_open(struct manifest_edit *l, struct opt_operands directories,
				  bool follows_links);

#endif
