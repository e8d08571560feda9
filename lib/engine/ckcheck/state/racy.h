/*
 * Keeps racy stamps out of the state.
 *
 * A stamp is racy while the file system's clock still shows the file's timestamps: another write
 * would then change the contents but not the stamp, and an edit would look like corruption. So a
 * file is read only after that time has passed. All files that were written before the update
 * share a single wait.
 */
#ifndef ENGINE_CKCHECK_STATE_RACY_H
#define ENGINE_CKCHECK_STATE_RACY_H

#include <stdbool.h>
#include <stdint.h>

#include "engine/ckcheck/state/stamp.h"

/*
 * Wait until `stamp` is no longer racy, and add the time to *waited_ms. Return false if it still
 * is, because the file system's clock is ahead or because *waited_ms has reached ten seconds.
 */
bool racy_wait(const struct stamp *stamp, uint64_t *waited_ms);

/* Return the stamp to record. A racy one has no ctime, so the next update reads the file again. */
struct stamp racy_stamp(const struct stamp *stamp, bool is_racy);

#endif
