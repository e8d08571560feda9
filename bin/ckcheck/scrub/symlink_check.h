/*
 * Verifies and restores the symbolic links that a manifest lists, for `ckcheck scrub`. Reading a
 * link takes almost no time, so links do not count against the scrub's budget of bytes or time.
 */
#ifndef CKCHECK_SCRUB_SYMLINK_CHECK_H
#define CKCHECK_SCRUB_SYMLINK_CHECK_H

#include "bin/ckcheck/scrub/context.h"

/* Set the findings of the selected links. With --restore, first recreate those that differ. */
void symlink_check_selected(struct scrub *s);

#endif
