/*
 * Finds the base directories of sets whose directories have been renamed, by comparing the names
 * and digests of their members with the manifest.
 */
#ifndef ENGINE_CKCHECK_RECOVERY_BASE_SEARCH_H
#define ENGINE_CKCHECK_RECOVERY_BASE_SEARCH_H

#include "engine/ckcheck/recovery/recovery.h"

/*
 * For each set without a live member, find the base at which the most members match files that no
 * other set protects. If there is one, change the base, and link the members that are live there.
 */
void base_search(struct recovery *r);

#endif
