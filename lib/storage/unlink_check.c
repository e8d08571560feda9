/*
 * Detects that a file that this process has open has been removed or replaced. It also warns if a
 * file that must persist is created in a temporary directory.
 *
 * The check compares the inode number at the file's path with the number recorded when the file was
 * opened. That is sufficient, because an inode number cannot be reused while its file is open.
 */
#include "storage/unlink_check.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/stat.h>

#include "base/array.h"
#include "base/assert.h"
#include "base/mem.h"
#include "base/path.h"
#include "os/fs/file.h"
#include "os/log.h"

#include "base/banned.h"

/* Store the inode number at path, or 0 if the file does not exist. Return 0 or a negative errno. */
static int find_inode(const char *path, uint64_t *out, struct err *err)
{
	struct stat info = { .st_ino = 0 };
	int r = stat(path, &info) < 0 ? -errno : 0;

	if (r < 0 && !file_is_absent(r))
		return err_wrap(err, err_set_errno(err, r), "%s", path);
	*out = (uint64_t)info.st_ino;
	return 0;
}

int unlink_check_set(struct unlink_check *check, char *const *paths, struct err *err)
{
	int r = 0;

	for (check->count = 0; paths[check->count] != NULL; check->count++) {
		assert(check->count < UNLINK_CHECK_MAX);
		check->paths[check->count] = paths[check->count];
		if (r == 0)
			r = find_inode(paths[check->count], &check->files[check->count], err);
	}
	return r;
}

void unlink_check_release(struct unlink_check *check)
{
	for (size_t i = 0; i < check->count; i++)
		mem_free(check->paths[i]);
	check->count = 0;
}

int unlink_check_verify(const struct unlink_check *check, struct err *err)
{
	for (size_t i = 0; i < check->count; i++) {
		uint64_t file = 0;
		int r = find_inode(check->paths[i], &file, err);

		if (r < 0)
			return r;
		if (file == 0 || file != check->files[i])
			return err_set(err, -ESTALE, "%s was %s while in use: its locks are lost",
				       check->paths[i], file == 0 ? "removed" : "replaced");
	}
	return 0;
}

void unlink_check_watch(const struct unlink_check *check, int inotify_fd)
{
	/*
	 * Unlinking an open file changes its link count, which raises IN_ATTRIB. Errors are
	 * ignored, because waiters also poll.
	 */
	for (size_t i = 0; i < check->count; i++)
		(void)inotify_add_watch(inotify_fd, check->paths[i],
					IN_ATTRIB | IN_MOVE_SELF | IN_DELETE_SELF);
}

/*
 * Return whether the component of `path` after the first `above` bytes is private to its owner.
 * This truncates path.
 */
static bool is_private(char *path, size_t above)
{
	char *end = strchr(path + above + 1, '/');
	struct stat info;

	if (end != NULL)
		*end = '\0';
	return stat(path, &info) == 0 && (info.st_mode & 066) == 0;
}

const char *unlink_check_temporary_dir(const char *path)
{
	static const char *const cleaned[] = { "/tmp", "/var/tmp" };
	char *dir = path_dir(path), real[PATH_MAX];
	const char *found = NULL;

	if (realpath(dir, real) == NULL)
		real[0] = '\0';
	for (size_t i = 0; i < ARRAY_COUNT(cleaned) && found == NULL; i++) {
		size_t size = strlen(cleaned[i]);

		if (strcmp(real, cleaned[i]) == 0)
			found = cleaned[i]; /* directly in that directory */
		else if (strncmp(real, cleaned[i], size) == 0 && real[size] == '/' &&
			 !is_private(real, size))
			found = cleaned[i]; /* in a subdirectory that is not private */
	}
	mem_free(dir);
	return found;
}

void unlink_check_warn_temporary(const char *path)
{
	const char *cleaned = unlink_check_temporary_dir(path);

	if (cleaned != NULL)
		log_warning_hint(LOG_TEXT("%s: the system cleans %s periodically, which would "
					  "delete this new file",
					  path, cleaned),
				 "use a directory under /var/lib");
}
