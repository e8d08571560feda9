/*
 * The group bits of a mode also cover an ACL, because they hold its mask.
 */
#include "os/state_directory.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdbool.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/path.h"

#include "base/banned.h"

enum {
	LINKS_MAX = 40, /* as in the kernel */
	DEPTH_MAX = 4 /* deeper than any file that the tools create */
};

static int check_owner(const char *path, const struct stat *st, struct err *err)
{
	struct stat top;

	if (st->st_uid == 0 || st->st_uid == geteuid())
		return 0;
	/* In a user namespace, the files of the host's root have another ID. */
	if (stat("/", &top) == 0 && st->st_uid == top.st_uid)
		return 0;
	return err_set(err, -EACCES,
		       "%s belongs to another user (uid %u); hint: run as that user, with "
		       "runuser or with User= in the systemd unit",
		       path, (unsigned)st->st_uid);
}

static int check_mode(const char *path, const struct stat *st, struct err *err)
{
	if ((st->st_mode & (S_IWGRP | S_IWOTH)) == 0)
		return 0;
	return err_set(err, -EACCES, "other users can write to %s; hint: chmod go-w %s", path,
		       path);
}

static int check_components(const char *path, unsigned *links, struct err *err);

static int check_link_target(const char *link, unsigned *links, struct err *err)
{
	char target[PATH_MAX], *parent, *path;
	ssize_t size = readlink(link, target, sizeof(target) - 1);
	int r;

	if (size < 0 || ++*links > LINKS_MAX)
		return err_set_errno(err, size < 0 ? -errno : -ELOOP);
	target[size] = '\0';
	if (target[0] == '/')
		return check_components(target, links, err);
	parent = path_dir(link);
	path = path_join(span_str(parent), span_str(target));
	r = check_components(path, links, err);
	mem_free(path);
	mem_free(parent);
	return r;
}

static int check_component(const char *path, unsigned *links, struct err *err)
{
	struct stat st;
	int r = lstat(path, &st) < 0 ? err_set_errno(err, -errno) : check_owner(path, &st, err);

	if (r < 0)
		return r;
	if (S_ISLNK(st.st_mode))
		return check_link_target(path, links, err);
	/* In a sticky directory such as /tmp, other users cannot replace a trusted entry. */
	return (st.st_mode & S_ISVTX) != 0 ? 0 : check_mode(path, &st, err);
}

/* Check each directory and link that resolving path passes through, in that order. */
static int check_components(const char *path, unsigned *links, struct err *err)
{
	int r = check_component(path[0] == '/' ? "/" : ".", links, err);

	for (size_t end = strspn(path, "/"); r == 0 && path[end] != '\0';
	     end += strspn(path + end, "/")) {
		char *prefix;

		end += strcspn(path + end, "/");
		prefix = mem_copy(path, end);
		r = check_component(prefix, links, err);
		mem_free(prefix);
	}
	return r;
}

struct tree_walk {
	enum state_directory_links links;
	unsigned depth;
	bool is_reachable; /* other users can search all directories above the entry */
};

static int check_entry(const char *path, const struct stat *st, struct tree_walk walk,
		       struct err *err);

static int check_children(const char *dir, struct tree_walk walk, struct err *err)
{
	DIR *stream = opendir(dir);
	const struct dirent *entry;
	int r = 0;

	/* A directory may have been removed just now, or be root's, such as lost+found. */
	if (stream == NULL)
		return errno == ENOENT || errno == EACCES ? 0 : err_set_errno(err, -errno);
	while (r == 0 && (entry = readdir(stream)) != NULL) {
		struct stat st;
		char *path;

		if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
			continue;
		path = path_join(span_str(dir), span_str(entry->d_name));
		if (lstat(path, &st) == 0)
			r = check_entry(path, &st, walk, err);
		else if (errno != ENOENT)
			r = err_set_errno(err, -errno);
		mem_free(path);
	}
	(void)closedir(stream);
	return r;
}

static int check_entry(const char *path, const struct stat *st, struct tree_walk walk,
		       struct err *err)
{
	int r = check_owner(path, st, err);

	if (r == 0 && S_ISLNK(st->st_mode) && walk.links == STATE_DIRECTORY_REFUSE_LINKS)
		return err_set(err, -EACCES, "%s is a symbolic link; hint: remove it", path);
	if (r == 0 && walk.is_reachable && (S_ISREG(st->st_mode) || S_ISDIR(st->st_mode)))
		r = check_mode(path, st, err);
	if (r < 0 || !S_ISDIR(st->st_mode) || walk.depth == DEPTH_MAX)
		return r;
	walk.depth++;
	walk.is_reachable = walk.is_reachable && (st->st_mode & (S_IXGRP | S_IXOTH)) != 0;
	return check_children(path, walk, err);
}

int state_directory_check_path(const char *path, struct err *err)
{
	unsigned link_count = 0;

	return check_components(path, &link_count, err);
}

int state_directory_check(const char *path, enum state_directory_links links, struct err *err)
{
	int r = geteuid() == 0 ? state_directory_check_path(path, err) : 0;
	struct stat st;

	if (r < 0)
		return r;
	if (stat(path, &st) < 0)
		return err_set_errno(err, -errno);
	if (!S_ISDIR(st.st_mode))
		return err_set_errno(err, -ENOTDIR);
	return check_entry(path, &st, (struct tree_walk){ .links = links, .is_reachable = true },
			   err);
}
