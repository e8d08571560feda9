/*
 * Each level of a walk holds its directory open, so renaming a directory cannot redirect the walk.
 */
#include "coordinator/participant/file/file_tree.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/path.h"
#include "os/fd.h"

#include "base/banned.h"

int file_tree_open(int dir_fd, const char *name)
{
	return fd_open_at(dir_fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW, 0);
}

int file_tree_open_parent(int dir_fd, const char *path)
{
	struct span rest = span_of(path, (size_t)(path_name(path) - path)), part;
	int fd = file_tree_open(dir_fd, ".");

	while (fd >= 0 && span_cut(&rest, '/', &part) && part.len > 0) {
		char *name = mem_copy(part.data, part.len);
		int next = file_tree_open(fd, name);

		mem_free(name);
		(void)fd_close(fd); /* it was only read */
		fd = next;
	}
	return fd;
}

int file_tree_each(int dir_fd, file_tree_fn *fn, void *arg)
{
	int fd = file_tree_open(dir_fd, "."), r = 0;
	DIR *stream = fd < 0 ? NULL : fdopendir(fd);

	if (stream == NULL) {
		(void)fd_close(fd);
		return fd < 0 ? fd : -ENOMEM;
	}
	while (r >= 0) {
		const struct dirent *entry;

		errno = 0;
		entry = readdir(stream);
		if (entry == NULL) {
			r = -errno;
			break;
		}
		if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
			r = fn(arg, fd, entry->d_name);
	}
	(void)closedir(stream);
	return r;
}

static int remove_entry(void *arg, int dir_fd, const char *name)
{
	unsigned depth = *(unsigned *)arg + 1;
	int fd, r;

	if (unlinkat(dir_fd, name, 0) == 0 || errno == ENOENT)
		return 0;
	if (errno != EISDIR)
		return -errno;
	if (depth > 2 * FILE_TREE_DEPTH_MAX) /* a validator may have made the tree deeper */
		return -ELOOP;
	/* Root needs no permission, and must not risk a chmod by name. */
	if (geteuid() != 0)
		(void)!fchmodat(dir_fd, name, 0700, 0); /* the next steps report a failure */
	fd = file_tree_open(dir_fd, name);
	r = fd < 0 ? fd : file_tree_each(fd, remove_entry, &depth);
	(void)fd_close(fd); /* nothing was written */
	return r == 0 && unlinkat(dir_fd, name, AT_REMOVEDIR) < 0 ? -errno : r;
}

int file_tree_remove(int dir_fd, const char *name)
{
	unsigned depth = 0;

	return remove_entry(&depth, dir_fd, name);
}
