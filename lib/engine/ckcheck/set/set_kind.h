/*
 * Tells PAR2 sets, parity sets and other files apart, in the same way for every verb.
 *
 * The writer of a file chooses its kind, so the kind must never decide which directories a verb
 * uses. Both kinds of set have the same base directory; see repair_base_directory.
 */
#ifndef ENGINE_CKCHECK_SET_SET_KIND_H
#define ENGINE_CKCHECK_SET_SET_KIND_H

#include "engine/ckcheck/scan/subtree.h"

enum set_kind {
	SET_NONE,
	SET_PAR2,
	SET_PARITY
};

/* Classify a file. One with the extension .par2 is SET_PAR2, whatever it holds and even if lost. */
enum set_kind set_kind_of(const struct subtree *tree, const char *path);

#endif
