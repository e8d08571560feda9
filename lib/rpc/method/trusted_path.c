/*
 * The path is resolved one component at a time. Each step is made in a directory that has already
 * passed the check, so no untrusted user can change the result afterwards. An ACL that grants write
 * access shows in the group bits of the mode.
 */
#include "rpc/method/trusted_path.h"

#include <errno.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/banned.h"

enum {
	LINKS_MAX = 40 /* as in the kernel */
};

/* In a user namespace, the files of the host's root have another owner, as "/" does. */
static bool owns_root_directory(uid_t owner)
{
	struct stat root;

	return stat("/", &root) == 0 && root.st_uid == owner;
}

static int check_entry(const char *path, const struct stat *file, uint32_t uid, bool is_last,
		       struct err *err)
{
	bool is_sticky = !is_last && S_ISDIR(file->st_mode) && (file->st_mode & S_ISVTX) != 0;

	if (file->st_uid != 0 && file->st_uid != uid && !owns_root_directory(file->st_uid))
		return err_set(err, -EACCES, "%s belongs to user %u; hint: chown root", path,
			       (unsigned)file->st_uid);
	if (!S_ISLNK(file->st_mode) && !is_sticky && (file->st_mode & (S_IWGRP | S_IWOTH)) != 0)
		return err_set(err, -EACCES, "%s is writable by other users; hint: chmod go-w",
			       path);
	return 0;
}

/* Replace the link that is the first `size` bytes of the absolute path with its target. */
static int expand_link(char path[static PATH_MAX], const char *link, size_t size)
{
	char target[PATH_MAX], result[PATH_MAX];
	ssize_t n = readlink(link, target, sizeof(target) - 1);
	int kept, total;

	if (n < 0)
		return -errno;
	target[n] = '\0';
	kept = target[0] == '/' ? 0 : (int)(strrchr(link, '/') - link) + 1;
	total = snprintf(result, sizeof(result), "%.*s%s%s", kept, link, target, path + size);
	if (total >= PATH_MAX)
		return -ENAMETOOLONG;
	memcpy(path, result, (size_t)total + 1);
	return 0;
}

static int make_absolute(char out[static PATH_MAX], const char *path)
{
	char dir[PATH_MAX] = "";

	if (path[0] != '/' && getcwd(dir, sizeof(dir)) == NULL)
		return -errno;
	if (snprintf(out, PATH_MAX, "%s%s%s", dir, path[0] == '/' ? "" : "/", path) >= PATH_MAX)
		return -ENAMETOOLONG;
	return 0;
}

int trusted_path_check(const char *path, uint32_t uid, struct err *err)
{
	char whole[PATH_MAX], prefix[PATH_MAX];
	size_t size = 1, links = 0;
	int r = make_absolute(whole, path);

	while (r == 0) {
		size_t next = size + strspn(whole + size, "/");
		struct stat file;

		memcpy(prefix, whole, size);
		prefix[size] = '\0';
		if (lstat(prefix, &file) < 0)
			return err_set_errno(err, -errno);
		if (check_entry(prefix, &file, uid, whole[next] == '\0', err) < 0)
			return -EACCES;
		if (S_ISLNK(file.st_mode)) {
			r = ++links > LINKS_MAX ? -ELOOP : expand_link(whole, prefix, size);
			size = 1;
		} else if (whole[next] == '\0') {
			return 0;
		} else {
			size = next + strcspn(whole + next, "/");
		}
	}
	return err_set_errno(err, r);
}
