/*
 * Opens paths and visits entries below a directory without following symbolic links.
 *
 * Each level of a walk holds its directory open, so renaming a directory cannot redirect the walk.
 */
#include "bin/tpc-coord/participant/file/file_tree.h"

#include <fcntl.h>

#include "base/mem.h"
#include "base/path.h"
#include "os/fd.h"
#include "os/fs/directory.h"

#include "base/banned.h"

int file_tree_open(int dir_fd, const char *name)
{
	return fd_open_at(dir_fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW, 0);
}

int file_tree_open_parent(int dir_fd, const char *path)
{
	struct span rest = path_prefix(path), part;
	int fd = file_tree_open(dir_fd, ".");

	while (fd >= 0 && span_cut(&rest, '/', &part) && part.len > 0) {
		char *name = mem_copy(part.data, part.len);
		int next = file_tree_open(fd, name);

		mem_free(name);
		fd_release(fd);
		fd = next;
	}
	return fd;
}

int file_tree_each(int dir_fd, file_tree_fn *fn, void *arg)
{
	struct directory d = directory_of_fd(file_tree_open(dir_fd, "."));

	/* An error from fn ends the loop, and directory_close returns it. */
	while (directory_next(&d))
		d.error = fn(arg, d.fd, d.name);
	return directory_close(&d);
}
