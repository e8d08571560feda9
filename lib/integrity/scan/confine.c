/*
 * Consecutive names usually share their directory, so most files cost a single lstat.
 */
#include "integrity/scan/confine.h"

#include <limits.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include "base/mem.h"
#include "base/path.h"
#include "os/log.h"

#include "base/banned.h"

bool confine_is_below(const char *root, const char *path)
{
	size_t size = strcmp(root, "/") == 0 ? 0 : strlen(root);
	char real[PATH_MAX];
	struct stat named, resolved;

	/* The text of a link in /proc need not name the file that the kernel opens for it. */
	return realpath(path, real) != NULL && strncmp(real, root, size) == 0 &&
	       (real[size] == '/' || real[size] == '\0') && stat(path, &named) == 0 &&
	       stat(real, &resolved) == 0 && named.st_dev == resolved.st_dev &&
	       named.st_ino == resolved.st_ino;
}

/* Return whether the nearest existing directory of `path` is below the root. */
static bool is_directory_below(struct confine *c, const char *path)
{
	char *directory = path_dir(path);
	size_t size = strlen(directory);
	struct stat st;
	bool is_below;

	if (c->directory != NULL && strcmp(directory, c->directory) == 0) {
		mem_free(directory);
		return true;
	}
	size = size < PATH_MAX ? size : PATH_MAX;
	directory[size] = '\0';
	while (size > 0 && stat(directory, &st) < 0) {
		const char *slash = memrchr(directory, '/', size);

		size = slash == NULL ? 0 : (size_t)(slash - directory);
		directory[size] = '\0';
	}
	is_below = confine_is_below(c->root, size > 0 ? directory : path[0] == '/' ? "/" : ".");
	confine_release(c);
	if (is_below)
		c->directory = directory;
	else
		mem_free(directory);
	return is_below;
}

/* Files in /proc and /sys claim to be regular, but may block or have no end. */
static bool is_regular(const char *path, const struct stat *st)
{
	struct statfs fs;

	return S_ISREG(st->st_mode) &&
	       (st->st_blocks > 0 || statfs(path, &fs) < 0 ||
		(fs.f_type != PROC_SUPER_MAGIC && fs.f_type != SYSFS_MAGIC &&
		 fs.f_type != TRACEFS_MAGIC && fs.f_type != DEBUGFS_MAGIC));
}

const char *confine_refusal(struct confine *c, const char *path)
{
	struct stat st;
	bool exists, is_link;

	if (c->root == NULL)
		return NULL;
	exists = lstat(path, &st) == 0;
	is_link = exists && S_ISLNK(st.st_mode);
	if (is_link)
		exists = stat(path, &st) == 0;
	if (is_link && exists ? !confine_is_below(c->root, path) : !is_directory_below(c, path))
		return "refused: it leads outside the searched directory";
	return exists && !is_regular(path, &st) ? "refused: not a regular file" : NULL;
}

void confine_log_hint(const char *manifest)
{
	log_error("%s: -r reads only regular files below the searched directory; hint: if you "
		  "trust this file, check it by name",
		  manifest);
}

void confine_release(struct confine *c)
{
	mem_free(c->directory);
	c->directory = NULL;
}
