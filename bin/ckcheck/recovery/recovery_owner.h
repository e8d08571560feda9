/*
 * Keeps two manifests from sharing one recovery directory. An update of the second manifest would
 * delete all PAR2 sets of the first as obsolete. The file "owner" in the directory holds the
 * absolute path of the manifest to which the directory belongs.
 */
#ifndef CKCHECK_RECOVERY_RECOVERY_OWNER_H
#define CKCHECK_RECOVERY_RECOVERY_OWNER_H

#include "base/exit.h"
#include "bin/ckcheck/recovery/recovery.h"

/*
 * Check that the directory belongs to the manifest, and record that unless is_dry_run is set. An
 * archive that was moved or renamed is recognized. Return EXIT_YES, or log the error and return its
 * exit status.
 */
enum exit_code recovery_owner_claim(const struct recovery *r, bool is_dry_run);

#endif
