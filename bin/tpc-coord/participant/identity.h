/*
 * Distinguishes a database file or a directory from a copy of it. A participant records the
 * identity in the evidence of a branch, so that recovery does not finish the branch in a copy that
 * has since taken the original's path. A decision log records that of its own directory.
 *
 * An identity survives a rename, a remount and a reboot. A snapshot of a file system, or an image
 * of its disk, has the same identities as the original.
 */
#ifndef TPC_COORD_PARTICIPANT_IDENTITY_H
#define TPC_COORD_PARTICIPANT_IDENTITY_H

#include "base/span.h"

enum {
	IDENTITY_BYTES = 42 /* two 64-bit numbers in decimal, a separator and a NUL */
};

/*
 * Write the identity of an open file or directory as a word without spaces. The text is empty if
 * the file system is not known to keep identities across a remount.
 */
void identity_format(int fd, char text[static IDENTITY_BYTES]);

/*
 * Return whether fd may be the file whose identity identity_format has written to `recorded`. An
 * empty identity matches every file.
 */
bool identity_matches(int fd, struct span recorded);

#endif
