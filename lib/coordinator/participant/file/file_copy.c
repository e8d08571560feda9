/*
 * The source may be an idle pipe, so it is polled with a short timeout to allow cancellation.
 */
#include "coordinator/participant/file/file_copy.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "os/fd.h"
#include "os/permissions.h"
#include "os/safe_path.h"

#include "base/banned.h"

enum {
	COPY_BYTES = 1 << 20,
	WAIT_MS = 50
};

static int copy_bytes(int from, int to, const atomic_bool *is_stopped)
{
	struct pollfd input = { .fd = from, .events = POLLIN };
	char *block = mem_alloc(COPY_BYTES);
	int64_t n = 1;
	int r = 0;

	while (r == 0 && n != 0) {
		if (is_stopped != NULL && atomic_load(is_stopped))
			r = -ECANCELED;
		else if (poll(&input, 1, WAIT_MS) > 0 &&
			 (n = fd_read(from, block, COPY_BYTES)) != 0)
			r = n < 0 ? (int)n : fd_write(to, span_of(block, (size_t)n));
	}
	mem_free(block);
	return r;
}

/* Return whether the permissions of `target` admit a reader that those of `source` do not. */
static bool adds_readers(const struct stat *source, const struct stat *target)
{
	bool is_same_group = (source->st_mode & S_IRGRP) != 0 && source->st_gid == target->st_gid;

	if ((source->st_mode & S_IROTH) != 0)
		return false;
	if ((target->st_mode & S_IROTH) != 0 ||
	    ((target->st_mode & S_IRGRP) != 0 && !is_same_group))
		return true;
	/* Only root can pass on the target's owner. */
	return geteuid() == 0 && target->st_uid != 0 && target->st_uid != source->st_uid;
}

/* The source's group bits are valid only for the same group, and only without an ACL. */
static int set_new_mode(int to, const struct stat *source, struct err *err)
{
	mode_t mode = source->st_mode & 0777;
	struct stat copy;

	if (fd_stat(to, &copy) < 0 || copy.st_gid != source->st_gid || permissions_has_acl(to))
		mode = permissions_limit_group(mode);
	return fchmod(to, mode) < 0 ? err_set_errno(err, -errno) : 0;
}

static int set_permissions(const struct file_copy *c, int from, int to, struct err *err)
{
	struct stat source, old;
	bool is_shared = permissions_dir_is_shared(c->dir_fd), allow_acl;
	int r = fd_stat(from, &source);

	if (r < 0)
		return err_set_errno(err, r);
	if (!S_ISREG(source.st_mode))
		source.st_mode = 0600; /* a pipe's mode does not reflect how secret its data is */
	if (permissions_has_acl(from))
		source.st_mode = permissions_limit_group(source.st_mode);
	if (fstatat(c->dir_fd, c->target, &old, AT_SYMLINK_NOFOLLOW) < 0 || !S_ISREG(old.st_mode))
		return set_new_mode(to, &source, err);
	/* Any user who can write to the directory could have put this target there. */
	if (is_shared && adds_readers(&source, &old))
		return err_set(
			err, -EACCES,
			"the existing file is readable by more users than %s, and other users "
			"can write to its directory; give both the same owner and mode",
			c->source);
	/* With an ACL, the group bits also admit every user and group that the ACL names. */
	allow_acl = !is_shared || (source.st_mode & S_IROTH) != 0 || (old.st_mode & S_IRGRP) == 0;
	return permissions_inherit(to, c->dir_fd, c->target, &old, allow_acl, err);
}

int file_copy(const struct file_copy *c, struct err *err)
{
	int from = safe_path_open(c->source, O_RDONLY | O_NONBLOCK | O_NOCTTY, 0, err), to, r;

	if (from < 0)
		return err_wrap(err, from, "%s", c->source);
	to = fd_open_at(c->dir_fd, c->staged, O_WRONLY | O_CREAT | O_EXCL, 0600);
	r = to < 0 ? to : copy_bytes(from, to, c->is_stopped);
	r = r < 0 ? err_set_errno(err, r) : set_permissions(c, from, to, err);
	if (r == 0) {
		r = fd_sync(to);
		if (r < 0)
			err_set_errno(err, r);
	}
	(void)fd_close(from); /* it was only read */
	if (to >= 0 && fd_close(to) < 0 && r == 0)
		r = err_set_errno(err, -EIO);
	return r;
}
