/*
 * Enters the directory of the -C option, and returns from it.
 *
 * The previous directory is held open, so returning to it works even if it has been renamed.
 */
#include "engine/ckcheck/scan/chdir.h"

#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <unistd.h>

#include "base/err.h"
#include "os/fd.h"
#include "os/log.h"

#include "base/banned.h"

bool chdir_enter(struct chdir_scope *v, const char *dir, const struct subtree *via)
{
	struct err err;
	int fd, r;

	v->left = -1;
	if (dir == NULL)
		return true;
	v->left = fd_open(".", O_PATH | O_DIRECTORY, 0);
	fd = v->left < 0 ? v->left : subtree_open(via, dir, O_PATH | O_DIRECTORY);
	r = fd < 0 ? fd : fchdir(fd) < 0 ? -errno : 0;
	fd_release(fd);
	if (r == 0)
		return true;
	chdir_leave(v);
	(void)subtree_explain(&err, r);
	log_error_cause(&err, "-C %s", dir);
	return false;
}

void chdir_leave(struct chdir_scope *v)
{
	/* This should not fail, because it was the working directory before. */
	if (v->left >= 0 && fchdir(v->left) < 0)
		log_error("cannot return to the original working directory");
	fd_release(v->left);
	v->left = -1;
}
