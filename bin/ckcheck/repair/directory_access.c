/*
 * Computes which users the directories above some files keep out.
 *
 * The group or the others keep their rights only if they can both list and search each directory,
 * because the new file reveals the names of the files too.
 */
#include "bin/ckcheck/repair/directory_access.h"

#include <fcntl.h>
#include <string.h>

#include "base/mem.h"
#include "base/path.h"
#include "os/fd.h"
#include "os/fs/permissions.h"
#include "bin/ckcheck/repair/restore_access.h"
#include "bin/ckcheck/scan/sidecars.h"
#include "bin/ckcheck/scan/subtree.h"

#include "base/banned.h"

enum {
	GROUP_READS = S_IRGRP | S_IXGRP,
	OTHERS_READ = S_IROTH | S_IXOTH
};

void directory_access_begin(struct directory_access *access, int fd, const char *path)
{
	struct stat st = { .st_gid = 0 };
	const bool is_known = fd_stat(fd, &st) == 0;

	*access = (struct directory_access){ .output = sidecars_path(path, ""),
					     .group = st.st_gid,
					     .allowed = is_known ? 0777 : S_IRWXU };
}

static void apply_directory(struct directory_access *access, struct span directory)
{
	char *path = mem_copy(directory.data, directory.len);
	const int fd = subtree_open(&subtree_own, path, O_RDONLY | O_DIRECTORY);
	struct stat st = { .st_mode = 0 };
	const mode_t mode =
		fd >= 0 && fd_stat(fd, &st) == 0 ? permissions_plain_mode(fd, st.st_mode) : 0;
	const bool admits_group = (mode & GROUP_READS) == GROUP_READS;

	if (!admits_group || (mode & OTHERS_READ) != OTHERS_READ)
		access->allowed &= admits_group && st.st_gid == access->group ? 0770 : S_IRWXU;
	fd_release(fd);
	mem_free(path);
}

void directory_access_add(struct directory_access *access, const char *path)
{
	const struct span output = span_str(access->output);
	struct span rest;
	char *absolute;

	if (access->allowed == S_IRWXU || !map_add(&access->spellings, path_prefix(path), 0))
		return;
	absolute = sidecars_path(path, "");
	/* Go up, with the trailing slash, until a directory is known or is above the output. */
	for (rest = path_prefix(absolute);
	     !span_starts(output, rest) && map_add(&access->seen, rest, 0);) {
		apply_directory(access, rest);
		do
			rest.len--;
		while (rest.len > 0 && rest.data[rest.len - 1] != '/');
	}
	mem_free(absolute);
}

void directory_access_end(struct directory_access *access, int fd)
{
	const struct stat model = { .st_mode = access->allowed, .st_gid = access->group };

	if (access->allowed != 0777)
		restore_access_restrict(fd, access->output, &model, 1);
	mem_free(access->output);
	map_release(&access->spellings);
	map_release(&access->seen);
}
