/*
 * Maintains backups of an archive's manifest and state file: a copy of each in the recovery
 * directory, and the previous version of the manifest in MANIFEST.previous. Also ensures that files
 * that reveal the manifest's contents are no more accessible than the manifest itself.
 */
#ifndef CKCHECK_ARCHIVE_BACKUP_H
#define CKCHECK_ARCHIVE_BACKUP_H

#include <sys/stat.h>

#include "base/exit.h"
#include "os/fs/file.h"

/*
 * Atomically replace `name` in `directory` with a copy of `source`, unless the two already have the
 * same contents. The copy keeps the mtime and owner of the source, and has mode 0600. Return
 * EXIT_YES, or log the error and return its exit status.
 */
enum exit_code backup_refresh(const char *source, const char *directory, const char *name);

/*
 * Atomically replace MANIFEST.previous with a copy of the manifest at `path`. The copy keeps the
 * mtime and the permissions of the manifest. Errors are handled as above.
 */
enum exit_code backup_keep_previous(const char *path);

/*
 * Like backup_keep_previous, for a copy at the absolute path `copy`. In another directory than the
 * manifest's, the copy has mode 0600.
 */
enum exit_code backup_keep_copy(const char *path, const char *copy);

/*
 * Set the permissions of the private replacement `file`, which will hold names from the manifest at
 * the absolute path `manifest`. It inherits those of `old`, the file that it replaces, or gets
 * those of the manifest if `old` is NULL. Its mode never grants more than the manifest's. Return 0
 * or a negative errno.
 */
[[nodiscard]] int backup_limit_access(const struct file_replace *file, const struct stat *old,
				      const char *manifest, struct err *err);

#endif
