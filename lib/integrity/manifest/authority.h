/*
 * Decides whether root may repair files from an archive.
 *
 * A user who can change or replace the manifest, the state or the recovery directory could choose
 * the names, contents and owners of the files that a repair writes.
 */
#ifndef INTEGRITY_MANIFEST_AUTHORITY_H
#define INTEGRITY_MANIFEST_AUTHORITY_H

#include "base/err.h"

struct manifest_edit;
struct manifest_edit_options;

/*
 * Return 0 if the caller is not root, or if only root can change the files of the archive, under
 * both the paths in `l` and the names in `options`. Otherwise return a negative errno. Call this
 * before reading the files: once they have passed, no other user can make them fail.
 */
int authority_check(const struct manifest_edit *l, const struct manifest_edit_options *options,
		    struct err *err) __attribute__((warn_unused_result));

/* Log the remedy for a failure of authority_check, with a command that carries it out. */
void authority_log_hint(const struct manifest_edit *l);

#endif
