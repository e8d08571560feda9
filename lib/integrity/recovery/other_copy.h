/*
 * Repairs files from a second copy of the tree, as `scrub --from DIR` asks.
 *
 * The copy is not trusted, and is only read. A listed name is resolved beneath its directory, even
 * if it is absolute, and no symbolic link is followed. Only contents that match the manifest are
 * taken from it, with their mtime and mode if none are recorded, but never an owner.
 *
 * The file must have the same name in both trees, and a cryptographic hash in the manifest.
 * Otherwise a user could obtain another user's file by forging one with the same checksum.
 */
#ifndef INTEGRITY_RECOVERY_OTHER_COPY_H
#define INTEGRITY_RECOVERY_OTHER_COPY_H

#include "integrity/recovery/file_repair.h"
#include "integrity/scan/subtree.h"

/* All fields are private. */
struct other_copy {
	const char *directory;
	struct subtree tree;
};

/*
 * Open `directory`, which must outlive `c`. Return false after logging an error. Release `c` in
 * either case; it may also be all zeros.
 */
bool other_copy_open(struct other_copy *c, const char *directory);
void other_copy_release(struct other_copy *c);

/* Repair a target if the rules allow it, and set its outcome. A failure is logged. */
void other_copy_repair(struct other_copy *c, struct file_repair *repair,
		       struct repair_target *target);

#endif
