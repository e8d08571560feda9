/*
 * Resolves and opens paths, but refuses symbolic links with which another user could redirect the
 * caller to a file of that user's choice.
 *
 * A link that belongs to root or to the caller is trusted. Any other link is untrusted if the
 * caller is root, or if the link is in a world-writable directory. If the caller is root, a
 * root-owned link in another user's directory counts as that user's link, because the user can
 * rename it.
 *
 * An untrusted link is followed only if its owner also owns the directory that contains the final
 * target. Such a link leads only to a place that its owner already controls.
 *
 * In a sticky directory such as /tmp, a link in the last component of the path is never followed
 * unless it belongs to root, the caller or the directory's owner.
 *
 * The result is an open directory and a name in it. Later operations use the *at() system calls,
 * and are therefore not affected if a directory in the path is renamed or replaced.
 */
#ifndef OS_FS_SAFE_PATH_H
#define OS_FS_SAFE_PATH_H

#include <limits.h>
#include <sys/stat.h>

#include "base/err.h"

struct safe_path {
	int dir_fd; /* opened with O_PATH; the caller closes it */
	char name[NAME_MAX + 1]; /* the last component, which need not exist; may be "." */
	char dir[PATH_MAX]; /* a path of dir_fd without symbolic links; empty, or ends in '/' */
	bool is_proc_link; /* name is a link such as /proc/self/fd/3, which was not followed */
};

/*
 * Resolve all symbolic links in path, including one in the last component. Return 0, -EACCES for an
 * untrusted link, or another negative errno as open(2) would. On failure dir_fd is -1.
 */
[[nodiscard]] int safe_path_resolve(struct safe_path *out, const char *path, struct err *err);

/*
 * Like safe_path_resolve, but return -EXDEV for a link unless:
 * - it belongs to root or the caller;
 * - no other user can write its directory; and
 * - no other user can rename a directory that the path has passed through.
 *
 * A link in the last component is left alone unless follows_last is set.
 */
[[nodiscard]] int safe_path_resolve_strict(struct safe_path *out, const char *path,
					   bool follows_last);

/* Open a file like fd_open, with the checks above. Return a descriptor or a negative errno. */
[[nodiscard]] int safe_path_open(const char *path, int flags, unsigned mode, struct err *err);

struct safe_path_component {
	const char *path; /* for messages */
	struct stat st;
	bool is_last; /* the file that the whole path names */
};

typedef int safe_path_visitor(void *arg, const struct safe_path_component *c, struct err *err);

/*
 * Call `visit` for each directory before it is searched, for each link before it is followed, and
 * for the file itself. The visitor replaces the rule for links. Return 0, or the first error of the
 * visitor or of the lookup.
 */
[[nodiscard]] int safe_path_visit(const char *path, safe_path_visitor *visit, void *arg,
				  struct err *err);

/*
 * Return whether a user is root, the caller, or the owner of "/". In a user namespace, that owner
 * stands for the host's root.
 */
bool safe_path_trusts_user(uid_t user);

#endif
