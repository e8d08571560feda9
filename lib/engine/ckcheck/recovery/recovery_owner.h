/*
 * Ties a recovery directory to one manifest, because the renewal for another manifest would delete
 * all its sets. The file "owner" in the directory holds the absolute path of the manifest.
 */
#ifndef ENGINE_CKCHECK_RECOVERY_RECOVERY_OWNER_H
#define ENGINE_CKCHECK_RECOVERY_RECOVERY_OWNER_H

#include <stdbool.h>

#include "base/exit.h"
#include "engine/ckcheck/recovery/recovery.h"

/*
 * Check that the directory belongs to the manifest, and record that unless is_dry_run is set. An
 * archive that was moved or renamed is recognized. Return EXIT_YES, or log the error and return its
 * exit status.
 */
enum exit_code recovery_owner_claim(const struct recovery *r, bool is_dry_run);

#endif
