/*
 * Repairs files from other copies of the tree, as `scrub --from DIR` asks.
 *
 * A copy is not trusted, and is only read. A listed name is resolved beneath its directory, even
 * if it is absolute, and no symbolic link is followed. Only contents that match the manifest are
 * taken from it, with their mtime and mode if none are recorded, but never an owner.
 *
 * The file must have the same name in both trees, and a cryptographic hash in the manifest.
 * Otherwise a user could obtain another user's file by forging one with the same checksum.
 */
#ifndef ENGINE_CKCHECK_RECOVERY_OTHER_COPY_H
#define ENGINE_CKCHECK_RECOVERY_OTHER_COPY_H

#include "engine/ckcheck/recovery/file_repair.h"
#include "engine/ckcheck/scan/subtree.h"

/* All fields are private. */
struct other_copy {
	const char *directory;
	struct subtree tree;
	struct err refusal; /* why it did not supply the current file */
};

/* Open `directory`, which must outlive `c`. Return false, holding nothing, after logging why. */
bool other_copy_open(struct other_copy *c, const char *directory);
void other_copy_release(struct other_copy *c);

/*
 * Repair each target that the rules allow from the first of options->others that has it intact, and
 * set its outcome. The faults of the copies are logged only if none of them supplies the file.
 */
void other_copy_repair(struct file_repair *repair);

#endif
