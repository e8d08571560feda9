/*
 * Keeps the backup copies of a manifest and its state in the recovery directory, and the
 * previous version of the manifest.
 */
#ifndef INTEGRITY_MANIFEST_BACKUP_H
#define INTEGRITY_MANIFEST_BACKUP_H

#include "base/exit.h"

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

#endif
