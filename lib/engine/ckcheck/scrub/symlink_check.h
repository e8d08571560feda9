/*
 * Verifies and restores the symbolic links of a manifest. Reading a link takes next to no time, so
 * the budget does not apply.
 */
#ifndef ENGINE_CKCHECK_SCRUB_SYMLINK_CHECK_H
#define ENGINE_CKCHECK_SCRUB_SYMLINK_CHECK_H

#include "engine/ckcheck/scrub/context.h"

/* Set the findings of the selected links. With --restore, first recreate those that differ. */
void symlink_check_selected(struct scrub *s);

#endif
