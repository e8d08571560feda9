/*
 * Matches an archive's PAR2 recovery sets with their files again after a directory has been
 * renamed.
 *
 * A set stores file names relative to a base directory. This module finds the new base directory by
 * comparing the names and digests in the set with those in the manifest.
 */
#ifndef CKCHECK_RECOVERY_BASE_SEARCH_H
#define CKCHECK_RECOVERY_BASE_SEARCH_H

#include "bin/ckcheck/recovery/recovery.h"

/*
 * For each set without a live member, find the base at which the most members match files that no
 * other set protects. If there is one, change the base, and link the members that are live there.
 */
void base_search(struct recovery *r);

#endif
