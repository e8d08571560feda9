/*
 * safe_path finds the directory, and the file is then opened in it without following a link. Its
 * type is checked before the open, which can have side effects for a device, and again afterwards.
 */
#include "integrity/scan/listed_file.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/vfs.h>

#include "base/mem.h"
#include "os/fd.h"
#include "os/safe_path.h"

#include "base/banned.h"

static int stat_regular(int dir_fd, const char *name, struct stat *st)
{
	if (fstatat(dir_fd, name, st, AT_SYMLINK_NOFOLLOW) < 0)
		return -errno;
	return S_ISREG(st->st_mode) ? 0 : LISTED_NOT_REGULAR;
}

/* Files in /proc and /sys claim to be regular, but may block or have no end. */
static bool is_regular(int fd)
{
	struct statfs fs;
	struct stat st;

	if (fd_stat(fd, &st) < 0 || !S_ISREG(st.st_mode))
		return false;
	return st.st_blocks > 0 || fstatfs(fd, &fs) < 0 ||
	       (fs.f_type != PROC_SUPER_MAGIC && fs.f_type != SYSFS_MAGIC);
}

int listed_file_open(const char *path, enum link_policy links)
{
	const int flags = O_RDONLY | O_NOCTTY | O_NONBLOCK;
	struct safe_path at;
	struct stat st;
	int r;

	if (links == LINKS_ALL)
		return fd_open(path, flags, 0);
	r = safe_path_resolve_strict(&at, path, links == LINKS_TRUSTED);
	if (r < 0)
		return r;
	r = stat_regular(at.dir_fd, at.name, &st);
	if (r == 0)
		r = fd_open_at(at.dir_fd, at.name, flags | O_NOFOLLOW, 0);
	(void)fd_close(at.dir_fd); /* O_PATH descriptor */
	if (r >= 0 && !is_regular(r)) {
		(void)fd_close(r); /* read-only descriptor */
		return LISTED_NOT_REGULAR;
	}
	return r == -ELOOP ? LISTED_NOT_REGULAR : r;
}

int listed_file_stat(const char *path, enum link_policy links, struct stat *st)
{
	struct safe_path at;
	int r;

	if (links == LINKS_ALL)
		return stat(path, st) < 0 ? -errno : 0;
	r = safe_path_resolve_strict(&at, path, links == LINKS_TRUSTED);
	if (r == 0)
		r = stat_regular(at.dir_fd, at.name, st);
	(void)fd_close(at.dir_fd); /* O_PATH descriptor */
	return r;
}

bool listed_file_is_missing(int error)
{
	return error == -ENOENT || error == -ENOTDIR || error == LISTED_NOT_REGULAR ||
	       error == LISTED_UNTRUSTED_LINK;
}

int listed_file_explain(struct err *err, int error)
{
	if (error == LISTED_NOT_REGULAR)
		return err_set(err, error, "not a regular file");
	if (error == LISTED_UNTRUSTED_LINK)
		return err_set(err, error,
			       "the path has a symbolic link that another user owns or can rename; "
			       "hint: use the path of its target, or let no other user own or "
			       "write the link and the directories that lead to it");
	if (error == LISTED_LEASED)
		return err_set(err, error,
			       "another process holds a lease on it; hint: find that "
			       "process with lslocks, or try again later");
	return err_set_errno(err, error);
}

/* Return whether `directory` has no links. Components that it shares with `plain` are skipped. */
static bool is_plain(struct span directory, struct span plain)
{
	char *name = mem_copy(directory.data, directory.len);
	bool is_directory = true;
	size_t at = 0;
	struct stat st;

	while (at < plain.len && at < directory.len && name[at] == plain.data[at])
		at++;
	for (; at < directory.len && is_directory; at++) {
		if (name[at] != '/' || at == 0)
			continue;
		name[at] = '\0';
		is_directory = lstat(name, &st) == 0 && S_ISDIR(st.st_mode);
		name[at] = '/';
	}
	mem_free(name);
	return is_directory;
}

static int open_directory(struct span directory)
{
	char *name = mem_copy(directory.data, directory.len);
	struct safe_path at;
	int r = safe_path_resolve_strict(&at, name, true);

	mem_free(name);
	return r < 0 ? r : at.dir_fd;
}

/* A directory is opened only for its second file in a row. */
int listed_cursor_stat(struct listed_cursor *c, const char *path, enum link_policy links,
		       struct stat *st)
{
	const char *slash = strrchr(path, '/');
	struct span directory = span_of(path, slash == NULL ? 0 : (size_t)(slash + 1 - path));
	int r;

	if (!span_equal(directory, c->directory)) {
		listed_cursor_release(c);
		c->is_plain = is_plain(directory, c->is_plain ? c->directory : SPAN_LITERAL(""));
		c->directory = directory;
	} else if (c->fd < 0 && directory.len > 0) {
		c->fd = open_directory(directory);
	}
	if (c->fd < 0 && !c->is_plain)
		return listed_file_stat(path, links, st);
	r = c->fd < 0 ? stat_regular(AT_FDCWD, path, st)
		      : stat_regular(c->fd, path + directory.len, st);
	return r == LISTED_NOT_REGULAR ? listed_file_stat(path, links, st) : r;
}

void listed_cursor_release(struct listed_cursor *c)
{
	(void)fd_close(c->fd); /* O_PATH descriptor */
	c->fd = -1;
}
