/*
 * Verifies and restores the symbolic links of a manifest. Reading a link takes next to no time, so
 * the budget does not apply.
 */
#ifndef INTEGRITY_SCRUB_SYMLINK_CHECK_H
#define INTEGRITY_SCRUB_SYMLINK_CHECK_H

#include "integrity/scrub/context.h"

/* Set the findings of the selected links. With --restore, first recreate those that differ. */
void symlink_check_selected(struct scrub *s);

#endif
