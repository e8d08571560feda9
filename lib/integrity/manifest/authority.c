/*
 * A sticky directory such as /tmp may be above the archive's files, but must not hold them: another
 * user could create one that does not exist yet, such as STATE.new.
 */
#include "integrity/manifest/authority.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/path.h"
#include "integrity/manifest/manifest_edit.h"
#include "integrity/scan/hint_path.h"
#include "os/log.h"
#include "os/state_directory.h"

#include "base/banned.h"

#define SUGGESTED_DIRECTORY "/var/lib/ckcheck"

/* Check a file, which need not exist, and its directory. `path` may be NULL. */
static int check_file(const char *path, struct err *err)
{
	struct stat st;
	char *directory;
	int r;

	if (path == NULL)
		return 0;
	directory = path_dir(path);
	r = state_directory_check_path(lstat(path, &st) == 0 ? path : directory, err);
	if (r == 0 && stat(directory, &st) == 0 && (st.st_mode & (S_IWGRP | S_IWOTH)) != 0)
		r = err_set(err, -EACCES, "other users can write to %s", directory);
	mem_free(directory);
	return r;
}

int authority_check(const struct manifest_edit *l, const struct manifest_edit_options *options,
		    struct err *err)
{
	const char *const paths[] = { l->path,           l->state,       l->recovery,
				      options->manifest, options->state, options->recovery };
	char *hint;
	int r = 0;

	if (geteuid() != 0)
		return 0;
	for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]) && r == 0; i++)
		r = check_file(paths[i], err);
	if (r == 0 && access(l->recovery, F_OK) == 0)
		r = state_directory_check(l->recovery, STATE_DIRECTORY_ALLOW_LINKS, err);
	hint = r < 0 ? strstr(err->text, "; hint: ") : NULL;
	if (hint != NULL)
		*hint = '\0'; /* that hint is meant for daemons */
	return r;
}

/* The command copies, because a user who has a file open could still write to it after a move. */
void authority_log_hint(const struct manifest_edit *l)
{
	char *manifest = hint_path(l->path), *state = hint_path(l->state);
	char *recovery = hint_path(l->recovery);

	log_error("hint: keep the manifest in a directory that only root can write, and that has "
		  "room for the recovery data; if no user has tampered with these files, run: "
		  "mkdir -m 755 " SUGGESTED_DIRECTORY
		  " && cp -RL --preserve=timestamps %s %s %s " SUGGESTED_DIRECTORY
		  " && chmod -R go-w " SUGGESTED_DIRECTORY,
		  manifest, state, recovery);
	log_error("hint: then name the copies in the update, scrub and status commands, run these "
		  "in the same directory as before, and remove the originals");
	mem_free(recovery);
	mem_free(state);
	mem_free(manifest);
}
