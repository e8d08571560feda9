/*
 * Stages a directory that a transaction creates, together with its contents. The commit installs
 * the whole tree with one rename, and a rollback discards it.
 *
 * Files inside the staged directory get their final names immediately. They need no locks against
 * other transactions, because the lock on the new directory covers them.
 */
#include "bin/tpc-coord/participant/file/file_mkdir.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/path.h"
#include "os/fd.h"
#include "os/fs/directory.h"
#include "os/fs/permissions.h"
#include "bin/tpc-coord/participant/file/file_check.h"
#include "bin/tpc-coord/participant/file/file_owner.h"
#include "bin/tpc-coord/participant/file/file_tree.h"

#include "base/banned.h"

/* Return whether a directory has the mode, user and group that the change specifies, if any. */
static bool matches_options(const struct stat *st, const struct file_change *c)
{
	if (c->has_mode && (st->st_mode & 07777) != c->mode)
		return false;
	if (c->has_uid && st->st_uid != c->uid)
		return false;
	return !c->has_gid || st->st_gid == c->gid;
}

int file_mkdir_exists(int dir_fd, const char *name, const struct file_change *c, struct err *err)
{
	struct stat st;

	if (fstatat(dir_fd, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
		return errno == ENOENT ? 0 : err_set_errno(err, -errno);
	if (!S_ISDIR(st.st_mode))
		return err_set(err, -ENOTDIR, "exists and is not a directory");
	/* Another user's directory is accepted only if owner= names that user. */
	if (permissions_is_planted(dir_fd, &st) && !(c->has_uid && st.st_uid == c->uid))
		return err_set(err, -EACCES,
			       "belongs to another user (uid %u) in a sticky directory",
			       (unsigned)st.st_uid);
	if (!matches_options(&st, c))
		return err_set(
			err, -EEXIST,
			"the directory exists with mode=%03o owner=%u:%u, and mkdir does not "
			"change an existing directory",
			st.st_mode & 07777, (unsigned)st.st_uid, (unsigned)st.st_gid);
	return 1;
}

int file_mkdir_open_holder(int dir_fd, const char *staged)
{
	int fd = file_tree_open(dir_fd, staged);
	struct stat st;
	int r = fd < 0 ? fd : fd_stat(fd, &st);

	if (r == 0 && st.st_uid == geteuid() && (st.st_mode & 077) == 0)
		return fd;
	fd_release(fd);
	return r == 0 || r == -ENOTDIR ? -ENOENT : r;
}

/* Create a directory with the options of the change. Return its descriptor or a negative errno. */
static int create_directory(int dir_fd, const char *name, const struct file_change *c,
			    struct err *err)
{
	int fd = mkdirat(dir_fd, name, 0777) < 0 ? -errno : file_tree_open(dir_fd, name);
	int r = fd < 0 ? err_set_errno(err, fd) : file_owner_set(fd, c, err);

	if (r == 0 && c->has_mode)
		r = file_owner_set_mode(fd, c->mode, err);
	if (r < 0)
		fd_release(fd); /* the caller discards the directory */
	return r < 0 ? r : fd;
}

/* Apply one change inside a newly staged directory. Return 0 or a negative errno. */
static int create_entry(const struct file_copy *entry, struct err *err)
{
	const struct file_change *c = entry->change;
	int fd;

	switch (c->kind) {
	case FILE_PUT:
		return file_copy(entry, err);
	case FILE_LINK:
		return symlinkat(c->source, entry->dir_fd, entry->staged) < 0
			       ? err_set_errno(err, -errno)
			       : 0;
	case FILE_MKDIR:
		fd = create_directory(entry->dir_fd, entry->staged, c, err);
		fd_release(fd); /* sync_below syncs it */
		return fd < 0 ? fd : 0;
	case FILE_DELETE:
		break;
	}
	/* A new directory has no file to delete, which is an error unless missing=ok is given. */
	return file_check_missing(c, err);
}

static bool is_repeated(const struct file_changes *all, const struct file_change *c)
{
	for (size_t i = 0; i < all->count; i++)
		if (&all->items[i] != c && strcmp(all->items[i].name, c->name) == 0)
			return true;
	return false;
}

/* Return the path of c relative to the directory `top`, or NULL if it is not below it. */
static const char *path_below(const struct file_change *top, const struct file_change *c)
{
	size_t size = strlen(top->name);

	return strncmp(c->name, top->name, size) == 0 && c->name[size] == '/' ? c->name + size + 1
									      : NULL;
}

static int depth_of(const char *path)
{
	int depth = 0;

	for (; *path != '\0'; path++)
		depth += *path == '/';
	return depth;
}

/* Apply each change in `all` that lies below the new directory `top`, which is open as top_fd. */
static int create_contents(int top_fd, const struct file_copy *top, const struct file_changes *all,
			   struct err *err)
{
	for (size_t i = 0; i < all->count; i++) {
		const char *path = path_below(top->change, &all->items[i]);
		struct file_copy entry = { .change = &all->items[i],
					   .syncs = top->syncs,
					   .cancel = top->cancel,
					   .sources = top->sources };
		int r;

		if (path == NULL)
			continue;
		if (depth_of(path) >= FILE_TREE_DEPTH_MAX)
			return err_set(err, -ELOOP, "too many levels of new directories");
		entry.dir_fd = file_tree_open_parent(top_fd, path);
		entry.staged = path_name(path);
		r = entry.dir_fd < 0 ? err_set_errno(err, entry.dir_fd) : create_entry(&entry, err);
		fd_release(entry.dir_fd); /* sync_below syncs it */
		/* A repeated name fails with -EEXIST, except in a delete, which creates nothing. */
		if (entry.change->kind == FILE_DELETE && is_repeated(all, entry.change))
			r = -EEXIST;
		if (r == -EEXIST)
			err_set(err, r, "the file appears twice in the work");
		if (r < 0)
			return err_wrap(err, r, "%s", path);
	}
	return 0;
}

/* Sync the new directories below the top one. */
static int sync_below(int top_fd, const struct file_change *top, const struct file_changes *all)
{
	int r = 0;

	for (size_t i = 0; i < all->count && r == 0; i++) {
		const char *path = path_below(top, &all->items[i]);
		int fd;

		if (path == NULL || all->items[i].kind != FILE_MKDIR)
			continue;
		fd = file_tree_open(top_fd, path); /* each component is newly created */
		r = fd < 0 ? fd : fd_sync(fd);
		fd_release(fd); /* already synced */
	}
	return r;
}

int file_mkdir_stage(const struct file_copy *top, const struct file_changes *all, struct err *err)
{
	int holder_fd, new_dir_fd, r;

	/* Create the holder, the new directory inside it, and the contents of that directory. */
	if (mkdirat(top->dir_fd, top->staged, 0700) < 0)
		holder_fd = -errno;
	else
		holder_fd = file_mkdir_open_holder(top->dir_fd, top->staged);
	if (holder_fd < 0)
		new_dir_fd = err_set_errno(err, holder_fd);
	else
		new_dir_fd = create_directory(holder_fd, FILE_MKDIR_ENTRY, top->change, err);
	r = new_dir_fd < 0 ? new_dir_fd : create_contents(new_dir_fd, top, all, err);

	/* The commit needs write access: moving a directory rewrites its ".." entry. */
	if (r == 0 && faccessat(new_dir_fd, ".", W_OK, AT_EACCESS) < 0)
		r = err_set_errno(err, -errno);
	/* Sync and close the copied files, and then sync the directories. */
	r = file_syncs_end(top->syncs, r, err);
	if (r == 0) {
		r = sync_below(new_dir_fd, top->change, all);
		if (r == 0)
			r = fd_sync(new_dir_fd);
		if (r == 0)
			r = fd_sync(holder_fd);
		if (r < 0)
			err_set_errno(err, r);
	}
	fd_release(new_dir_fd); /* both were synced, or will be discarded */
	fd_release(holder_fd);
	return r;
}

int file_mkdir_install(int dir_fd, const char *staged, const char *target)
{
	int holder = file_mkdir_open_holder(dir_fd, staged), r;

	if (holder < 0)
		return holder;
	r = renameat(holder, FILE_MKDIR_ENTRY, dir_fd, target) < 0 ? -errno : 0;
	/* If the directory is gone, an earlier attempt may have renamed it without this sync. */
	if (r == 0 || r == -ENOENT) {
		int sync_error = fd_sync(holder);

		if (sync_error < 0)
			r = sync_error;
	}
	fd_release(holder); /* already synced */
	return r;
}

int file_mkdir_discard(int dir_fd, const char *staged)
{
	int holder = file_mkdir_open_holder(dir_fd, staged);
	int r = holder < 0 ? 0 : directory_remove(holder, FILE_MKDIR_ENTRY);

	fd_release(holder); /* the removal need not be durable */
	return r == 0 && unlinkat(dir_fd, staged, AT_REMOVEDIR) < 0 ? -errno : r;
}
