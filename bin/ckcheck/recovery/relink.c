/*
 * Replaces a remaining hard link to a damaged file with a hard link to the repaired file.
 *
 * The new link is made from the open descriptor of the repaired file and not from its path, so
 * another user cannot substitute a different file.
 */
#include "bin/ckcheck/recovery/relink.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/path.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/fs/file_rename.h"
#include "bin/ckcheck/repair/restore.h"

#include "base/banned.h"

bool relink(const struct subtree *tree, const char *path, const struct stat *old, int fd)
{
	char fd_path[64], temp_name[64];
	const int parent_fd = subtree_open_parent(tree, path);
	const char *name = path_name(path);
	struct stat st;
	bool is_linked;

	if (parent_fd < 0)
		return false;
	(void)snprintf(fd_path, sizeof(fd_path), "/proc/self/fd/%d", fd); /* both always fit */
	(void)snprintf(temp_name, sizeof(temp_name), ".holdfast-%ld-0.tmp", (long)getpid());
	/* If the name still refers to the old file, link the new file under a temporary name. */
	is_linked = fstatat(parent_fd, name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
		    !restore_has_changed(old, &st) &&
		    linkat(AT_FDCWD, fd_path, parent_fd, temp_name, AT_SYMLINK_FOLLOW) == 0;
	if (is_linked && file_rename_over(parent_fd, temp_name, name) < 0) {
		(void)unlinkat(parent_fd, temp_name,
			       0); /* scans ignore a leftover temporary file */
		is_linked = false;
	}
	/* Make the rename durable. */
	if (is_linked)
		is_linked = file_sync_directory(parent_fd) == 0;
	fd_release(parent_fd);
	return is_linked;
}
