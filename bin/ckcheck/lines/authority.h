/*
 * Decides whether ckcheck, when it runs as root, may write recovery data for an archive, or repair
 * files from an archive or from a PAR2 or parity set.
 *
 * It may do so only if no other user can change or replace the manifest, the state file, the
 * recovery directory or the set. Such a user could choose which files root reads, and the names,
 * contents and owners of the files that a repair writes.
 */
#ifndef CKCHECK_LINES_AUTHORITY_H
#define CKCHECK_LINES_AUTHORITY_H

#include "base/err.h"
#include "base/exit.h"

struct manifest_edit;
struct manifest_edit_options;

/*
 * Return 0 if the caller is not root, or if only root can change a file and its directory.
 * Otherwise return a negative errno. The file need not exist, and `path` may be NULL.
 */
[[nodiscard]] int authority_check_file(const char *path, struct err *err);

/*
 * Return 0 if the caller is not root, or if only root can change the files of the archive, under
 * both the paths in `edit` and the names in `options`. Otherwise return a negative errno. Call this
 * before reading the files: once they have passed, no other user can make them fail.
 */
[[nodiscard]] int authority_check(const struct manifest_edit *edit,
				  const struct manifest_edit_options *options, struct err *err);

/*
 * Return whether the names in the manifest, and the roots in its state, are the caller's or root's
 * own. Root requires edit->is_trusted. For other users, the manifest must belong to them or to
 * root.
 */
bool authority_trusts_manifest(const struct manifest_edit *edit);

/* Log why root does not protect an archive that has failed authority_check. Return EXIT_DENIED. */
enum exit_code authority_refuse_protect(const struct manifest_edit *edit);

/* Log the remedy for a failure of authority_check, with a command that carries it out. */
void authority_log_hint(const struct manifest_edit *edit);

/*
 * Return true, after logging why, if root may not follow a link in `path` (os/fs/safe_path.h). Each
 * open refuses that link too, but only after work has been done, and often without the reason.
 */
bool authority_refuses_path(const char *path);

#endif
