/*
 * Repairs the files of an archive from other copies of the tree, such as backups, for
 * `ckcheck scrub --from DIR`.
 *
 * A copy is not trusted, and is only read. Each name from the manifest is resolved beneath DIR,
 * even an absolute name, and no symbolic link is followed. A file is used only if its contents
 * match the manifest. Its mtime and mode are used if the archive has recorded none, but its owner
 * never is.
 *
 * The file must have the same name in both trees, and a cryptographic hash in the manifest.
 * Otherwise a user could obtain another user's file by forging one with the same checksum.
 */
#ifndef CKCHECK_RECOVERY_OTHER_COPY_H
#define CKCHECK_RECOVERY_OTHER_COPY_H

#include "bin/ckcheck/recovery/file_repair.h"
#include "bin/ckcheck/scan/subtree.h"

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
