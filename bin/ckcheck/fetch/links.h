/*
 * Creates and verifies the symbolic links of a manifest for `ckcheck fetch`.
 *
 * A link is created only if it certainly stays inside the destination (rules.h), and never in place
 * of a file or directory. It needs no source, because the manifest has its target.
 */
#ifndef CKCHECK_FETCH_LINKS_H
#define CKCHECK_FETCH_LINKS_H

#include "bin/ckcheck/fetch/place.h"
#include "bin/ckcheck/fetch/plan.h"

/*
 * Create the plan's absent links durably, and set the state of each link. With is_repairing, also
 * replace links that have another target. Call this after the files are in place. Errors are
 * logged.
 */
void links_fetch(struct plan *plan, const struct fetch_place *place, bool is_repairing);

#endif
