/*
 * Keeps the backup copies of a manifest and its state in the recovery directory.
 */
#ifndef INTEGRITY_MANIFEST_BACKUP_H
#define INTEGRITY_MANIFEST_BACKUP_H

#include "base/exit.h"

/*
 * Atomically replace `name` in `directory` with a copy of `source`, unless the two already have the
 * same contents. The copy keeps the mtime of the source. Return EXIT_YES, or log the error and
 * return its exit status.
 */
enum exit_code backup_refresh(const char *source, const char *directory, const char *name);

#endif
