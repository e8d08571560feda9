/*
 * The previous directory is held open, so returning to it works even if it has been renamed.
 */
#include "integrity/scan/chdir.h"

#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <unistd.h>

#include "base/err.h"
#include "os/fd.h"
#include "os/log.h"

#include "base/banned.h"

bool chdir_enter(struct chdir_scope *v, const char *dir)
{
	struct err err;
	int r;

	v->left = -1;
	if (dir == NULL)
		return true;
	r = fd_open(".", O_PATH | O_DIRECTORY, 0);
	if (r >= 0) {
		v->left = r;
		r = chdir(dir) < 0 ? -errno : 0;
	}
	if (r == 0)
		return true;
	chdir_leave(v);
	(void)err_set_errno(&err, r);
	log_error("-C %s: %s", dir, err.text);
	return false;
}

void chdir_leave(struct chdir_scope *v)
{
	/* This should not fail, because it was the working directory before. */
	if (v->left >= 0 && fchdir(v->left) < 0)
		log_error("cannot return to the original working directory");
	(void)fd_close(v->left); /* O_PATH descriptor */
	v->left = -1;
}
