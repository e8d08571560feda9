/*
 * Decides whether a file's checksums in the manifest are strong enough for a repair to find the
 * file's contents by checksum, in recovery data or in another copy of the tree.
 *
 * Only a cryptographic hash is strong enough. A user could forge a file with the CRC or xxHash of
 * another user's file, and have it "repaired" with the other user's data.
 */
#ifndef CKCHECK_RECOVERY_IDENTITY_H
#define CKCHECK_RECOVERY_IDENTITY_H

#include "bin/ckcheck/lines/manifest_edit.h"

/* Return whether a mask (1 << id) is not empty and has only cryptographic hashes. MD5 counts. */
bool identity_algs_are_cryptographic(uint32_t algs);

/* Return whether one of the lines of this line's file can match only by a cryptographic hash. */
bool identity_is_cryptographic(const struct manifest_edit *edit,
			       const struct manifest_edit_line *line);

#endif
