/*
 * Sets the owner and permissions of a repaired file, and of the recovery data that reveals the
 * file's contents.
 *
 * A repaired file normally inherits the permissions of the damaged file that it replaces. However,
 * another user may have put a file of their own under that name, in order to receive the repaired
 * contents. The permissions are therefore inherited only as far as they are known to be right.
 */
#ifndef CKCHECK_REPAIR_RESTORE_ACCESS_H
#define CKCHECK_REPAIR_RESTORE_ACCESS_H

#include <stddef.h>
#include <sys/stat.h>

#include "base/err.h"
#include "os/fs/file.h"
#include "bin/ckcheck/scan/file_access.h"

/*
 * What is known about the right permissions. The first of these that is not NULL is used. Their
 * modes are plain (os/fs/permissions.h).
 */
struct restore_evidence {
	const struct file_access *recorded; /* in an archive: the access when the file was intact */
	const struct stat *renamed; /* for a missing file: an identical one under another name */
	const struct stat *set; /* a file of the set, whose readers could rebuild the contents */
};

/*
 * Give the private replacement `file` its owner, group, mode, ACL and extended attributes, but
 * never set-ID bits or capabilities. `old` is the file that it replaces, or zeros if that is
 * missing. `path` is for messages. Return 0 or an error of permissions_inherit; other failures only
 * warn.
 */
[[nodiscard]] int restore_access_apply(const struct file_replace *file, const char *path,
				       const struct stat *old,
				       const struct restore_evidence *evidence, struct err *err);

/*
 * Restrict the mode of a recovery file so that it grants its group and others no more access than
 * each of `files`, whose contents it reveals and whose modes are plain. Log a warning on failure.
 */
void restore_access_restrict(int fd, const char *path, const struct stat *files, size_t count);

/*
 * If root has created the file `fd` in another user's directory, and that user owns all of `files`,
 * whose contents it reveals, give it to that user, whose own runs must be able to read it.
 */
void restore_access_hand_over(int fd, int dir_fd, const struct stat *files, size_t count);

#endif
