/*
 * Checks, before ckcheck writes recovery data or repairs files as root, that no other user can
 * change the archive's manifest, state file or recovery directory.
 *
 * A sticky directory such as /tmp may be higher up in the path of these files, but must not be
 * their direct parent. Another user could otherwise create one of the files that does not exist
 * yet, such as the pending state file STATE.new.
 */
#include "bin/ckcheck/lines/authority.h"

#include <errno.h>
#include <unistd.h>

#include "base/array.h"
#include "base/buf.h"
#include "base/mem.h"
#include "base/path.h"
#include "base/shell_quote.h"
#include "os/fd.h"
#include "os/fs/safe_path.h"
#include "os/fs/trust.h"
#include "os/log.h"
#include "bin/ckcheck/lines/manifest_edit.h"

#include "base/banned.h"

#define SUGGESTED_DIRECTORY "/var/lib/ckcheck"

/* Remove the hint from an error of os/fs/trust, because it is meant for daemons. Return `r`. */
static int without_hint(int r, struct err *err)
{
	return r < 0 ? err_hint(err, r, "%s", "") : r;
}

int authority_check_file(const char *path, struct err *err)
{
	struct stat st;
	char *directory;
	int r;

	if (path == NULL || geteuid() != 0)
		return 0;
	directory = path_dir(path);
	r = trust_check_path(directory, err);
	/* Check the file itself too, unless it is known not to exist. */
	if (r == 0 && (lstat(path, &st) == 0 || subtree_is_unknown(-errno)))
		r = trust_check_path(path, err);
	mem_free(directory);
	return without_hint(r, err);
}

int authority_check(const struct manifest_edit *edit, const struct manifest_edit_options *options,
		    struct err *err)
{
	const char *const paths[] = { edit->path,        edit->state,    edit->recovery,
				      options->manifest, options->state, options->recovery,
				      edit->copy };
	int r = 0;

	if (geteuid() != 0)
		return 0;
	for (size_t i = 0; i < ARRAY_COUNT(paths) && r == 0; i++)
		r = authority_check_file(paths[i], err);
	/* Check the recovery directory as a state directory, unless it is known not to exist. */
	if (r == 0 && (access(edit->recovery, F_OK) == 0 || subtree_is_unknown(-errno)))
		r = trust_check_state(edit->recovery, TRUST_ALLOW_LINKS, err);
	return without_hint(r, err);
}

bool authority_refuses_path(const char *path)
{
	struct safe_path at = { .dir_fd = -1 };
	struct err err;
	const bool is_refused = geteuid() == 0 && safe_path_resolve(&at, path, &err) == -EACCES;

	fd_release(at.dir_fd);
	if (is_refused)
		log_error_cause(&err, "cannot use %s", path);
	return is_refused;
}

bool authority_trusts_manifest(const struct manifest_edit *edit)
{
	if (geteuid() == 0)
		return edit->is_trusted;
	return !edit->exists ||
	       (trust_has_owner(&edit->before) && (edit->before.st_mode & S_IWOTH) == 0);
}

enum exit_code authority_refuse_protect(const struct manifest_edit *edit)
{
	log_error("cannot protect %s as root: %s", edit->name, edit->distrust.text);
	authority_log_hint(edit);
	return EXIT_DENIED;
}

void authority_log_hint(const struct manifest_edit *edit)
{
	const char *const paths[] = { edit->path, edit->state, edit->copy, edit->recovery };
	struct buf files = BUF_INIT(SIZE_MAX);

	if (!edit->exists) {
		log_hint("run ckcheck as the owner of the files, or keep the manifest and its "
			 "recovery data in a directory that only root can write, such as %s",
			 SUGGESTED_DIRECTORY);
		return;
	}
	/* List the manifest, which comes first, and those of the other files that exist. */
	for (size_t i = 0; i < ARRAY_COUNT(paths); i++)
		if (i == 0 || access(paths[i], F_OK) == 0)
			buf_addf(&files, "%s ", HINT_PATH(paths[i]));
	/* Suggest a copy: a user who has a file open could still write to it after a move. */
	log_hint("keep the manifest in a directory that only root can write, and that has "
		 "room for the recovery data; if no user has tampered with these files, run: "
		 "mkdir -m 755 " SUGGESTED_DIRECTORY
		 " && cp -RL --preserve=timestamps %s" SUGGESTED_DIRECTORY
		 " && chmod -R go-w " SUGGESTED_DIRECTORY,
		 files.data);
	log_hint("then name the copies in the update, scrub and status commands, run these in the "
		 "same directory as before, and remove the originals");
	buf_release(&files);
}
