/*
 * Determines whether a file belongs to a PAR2 set, to a RAID parity set or to neither, in the same
 * way for every verb of ckcheck.
 *
 * Whoever wrote the file controls the result, and may be an attacker. The result must therefore
 * never decide which directories a verb reads or writes. Both kinds of set resolve their file names
 * against the same base directory; see repair_base_directory in repair/repair_rules.h.
 */
#ifndef CKCHECK_SET_SET_KIND_H
#define CKCHECK_SET_SET_KIND_H

#include "bin/ckcheck/scan/subtree.h"

enum set_kind {
	SET_NONE,
	SET_PAR2,
	SET_PARITY
};

/* Classify a file. One with the extension .par2 is SET_PAR2, whatever it holds and even if lost. */
enum set_kind set_kind_of(const struct subtree *tree, const char *path);

#endif
