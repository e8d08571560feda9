/*
 * Enters the directory of the -C option, and returns from it.
 *
 * The previous directory is held open, so returning to it works even if it has been renamed.
 */
#include "bin/ckcheck/scan/chdir.h"

#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <unistd.h>

#include "base/err.h"
#include "os/fd.h"
#include "os/log.h"

#include "base/banned.h"

bool chdir_enter(struct chdir_scope *scope, const char *dir, const struct subtree *via)
{
	struct err err;
	int fd, r;

	scope->left = -1;
	if (dir == NULL)
		return true;
	/* Keep the directory that is being left open, so that chdir_leave can return to it. */
	scope->left = fd_open(".", O_PATH | O_DIRECTORY, 0);
	if (scope->left < 0) { /* for example, after sudo -u in a private home directory */
		(void)err_hint(&err, err_set_errno(&err, scope->left),
			       "change to an accessible directory first, as with: cd /");
		log_error_cause(&err, "cannot open the current directory");
		return false;
	}
	fd = subtree_open(via, dir, O_PATH | O_DIRECTORY);
	if (fd < 0)
		r = fd;
	else
		r = fchdir(fd) < 0 ? -errno : 0;
	fd_release(fd);
	if (r == 0)
		return true;
	chdir_leave(scope);
	(void)subtree_explain(&err, r);
	log_error_cause(&err, "-C %s", dir);
	return false;
}

void chdir_leave(struct chdir_scope *scope)
{
	/* This should not fail, because it was the working directory before. */
	if (scope->left >= 0 && fchdir(scope->left) < 0)
		log_error("cannot return to the original working directory");
	fd_release(scope->left);
	scope->left = -1;
}
