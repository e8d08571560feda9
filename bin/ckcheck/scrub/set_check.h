/*
 * Verifies an archive's PAR2 recovery sets during `ckcheck scrub`, and rewrites the damaged sets.
 */
#ifndef CKCHECK_SCRUB_SET_CHECK_H
#define CKCHECK_SCRUB_SET_CHECK_H

#include "bin/ckcheck/scrub/context.h"

/* Read the sets whose turn it is, and set is_damaged where needed. Call this after the files. */
void set_check_verify(struct scrub *s);

/*
 * Rewrite the damaged sets if the run repairs, print a verdict for each, and update s->code and the
 * history. Close s->pool first, because the renewal shows its own progress.
 */
void set_check_resolve(struct scrub *s);

#endif
