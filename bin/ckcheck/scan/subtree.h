/*
 * Opens files by untrusted names, such as those in a manifest, without leaving the directories that
 * the user of ckcheck has named. No other module of ckcheck passes such a name to the kernel;
 * dev/check/check-paths enforces that.
 *
 * A struct subtree (a "tree") holds an open descriptor for each of those directories, which are
 * called its roots. To open a name, the module picks the root whose path is the longest prefix of
 * the name. The rest of the name is resolved beneath that root's descriptor, without ".." and
 * without symbolic links. No name, link or concurrent rename can therefore lead outside the roots.
 *
 *	subtree_init(&t, SUBTREE_NO_LINKS);
 *	r = subtree_add(&t, "photos", &subtree_named);
 *	fd = subtree_open_regular(&t, "photos/2024/a.jpg", &st);
 *	subtree_release(&t);
 *
 * Any number of threads may use a tree while none of them adds a root. Unless noted otherwise, a
 * function returns a descriptor or 0 on success, and a negative errno on failure.
 */
#ifndef CKCHECK_SCAN_SUBTREE_H
#define CKCHECK_SCAN_SUBTREE_H

#include <errno.h>
#include <limits.h>
#include <stddef.h>
#include <sys/stat.h>

#include "base/buf.h"
#include "base/err.h"
#include "collections/map.h"
#include "os/fs/directory.h"

/*
 * The symbolic links that are followed for reading. subtree_open_parent follows none in a tree
 * that has roots.
 */
enum subtree_links {
	SUBTREE_NO_LINKS,
	SUBTREE_INNER_LINKS, /* links, and "..", that lead to a file of the tree */
	SUBTREE_TRUSTED_LINKS, /* those that no other user can have placed, wherever they lead */
	SUBTREE_OWN_LINKS, /* only for subtree_own */
	SUBTREE_ALL_LINKS /* only for subtree_anywhere */
};

/* Errors, in addition to those of open(2). */
enum {
	SUBTREE_LEASED = -EAGAIN, /* the wait for a lease has timed out (os/fd.h) */
	SUBTREE_NOT_REGULAR = -ENXIO,
	SUBTREE_LINK = -ELOOP, /* the name has a link, and the tree follows none */
	SUBTREE_UNTRUSTED_LINK = -EXDEV,
	SUBTREE_OUTSIDE = -ENOLINK /* the name belongs to no root, or has a ".." */
};

/* All fields are private. A zeroed tree has no roots, and refuses every name. */
struct subtree {
	enum subtree_links links;
	bool is_unbounded; /* one of the three constant trees */
	bool has_openat2;
	struct map spellings; /* a path of a root -> index into roots */
	int *roots; /* descriptors, or the errors from opening them */
	size_t count, cap;
};

/*
 * Three trees have no roots, and are meant for paths that the user has chosen:
 *
 * - subtree_anywhere follows all links, for verbs that only read what they are given.
 * - subtree_named follows only trusted links (safe_path_resolve_strict), for directories.
 * - subtree_own follows links as safe_path_resolve does, for the manifest, its state and its sets.
 */
extern const struct subtree subtree_anywhere, subtree_named, subtree_own;

void subtree_init(struct subtree *subtree, enum subtree_links links);
void subtree_release(struct subtree *subtree);

/*
 * Open `directory` in the tree `via`, and make it a root under all its spellings (path_aliases.h).
 * If that fails, the names below it that belong to no other root give the same error.
 */
int subtree_add(struct subtree *subtree, const char *directory, const struct subtree *via);

/* Return whether `name` is the path of a root. No file is accessed. */
bool subtree_is_root(const struct subtree *subtree, const char *name);

/*
 * Return the number of slashes in `name` that end a component of its root's path, not counting a
 * leading "./", or SUBTREE_OUTSIDE. No file is accessed.
 */
int subtree_root_depth(const struct subtree *subtree, const char *name);

/*
 * Let this thread write only beneath the roots, and beneath the directories that hold `own_files`,
 * as far as the kernel supports that (os/fs/landlock.h). An own file may itself be a directory.
 */
void subtree_restrict_writes(const struct subtree *subtree, const char *const *own_files,
			     size_t count);

/* Open a file of any type, like fd_open. `flags` must not include O_CREAT. */
[[nodiscard]] int subtree_open(const struct subtree *subtree, const char *name, int flags);

/* Open a regular file for reading, and store its status unless `st` is NULL. */
[[nodiscard]] int subtree_open_regular(const struct subtree *subtree, const char *name,
				       struct stat *st);

/* Read the first `size` bytes of a regular file into `buffer`. Return none after any error. */
struct span subtree_read_head(const struct subtree *subtree, const char *name, char *buffer,
			      size_t size);

/*
 * Open the directory that holds `name`, with O_PATH, in order to change its entry path_name(name)
 * with a call such as renameat(2).
 */
[[nodiscard]] int subtree_open_parent(const struct subtree *subtree, const char *name);

/* Start listing a directory. The caller ends the listing with directory_close. */
struct directory subtree_list(const struct subtree *subtree, const char *directory);

/* Like stat(2) and lstat(2). */
int subtree_stat(const struct subtree *subtree, const char *name, struct stat *st);
int subtree_lstat(const struct subtree *subtree, const char *name, struct stat *st);

/* Get the status of the file that subtree_open_regular would open, also for SUBTREE_NOT_REGULAR. */
int subtree_stat_regular(const struct subtree *subtree, const char *name, struct stat *st);

/* A symbolic link, as subtree_read_symlink finds it. */
struct subtree_symlink {
	struct stat st;
	char target[PATH_MAX];
};

/* Read a symbolic link without following it. A file of any other type gives -ENOENT. */
[[nodiscard]] int subtree_read_symlink(const struct subtree *subtree, const char *name,
				       struct subtree_symlink *out);

/*
 * Return whether the result of a lookup leaves it unknown what the name refers to. An absent file,
 * an impossible name and a refusal by the tree are answers; any other error is not.
 */
bool subtree_is_unknown(int result);

/* Return whether a name is known to exist, if only as a dangling link. */
bool subtree_has(const struct subtree *subtree, const char *name);

/* Like unlink(2) and mkdir(2). */
int subtree_remove(const struct subtree *subtree, const char *name);
int subtree_make_directory(const struct subtree *subtree, const char *name, mode_t mode);

/* Return whether an error means that the tree has no such file, rather than that it is refused. */
bool subtree_is_missing(const struct subtree *subtree, int error);

/* Describe an error of these functions in `err`, and return it. */
int subtree_explain(struct err *err, int error);

/* Log an error of these functions as "NAME: description". */
void subtree_log_error(const char *name, int error);

/*
 * Return whether realpath would name another directory, because `path` or the working directory was
 * reached through a link such as /proc/PID/root of a container. If so, err has the reason.
 */
bool subtree_is_in_container(const char *path, struct err *err);

/* Keeps a directory open, to examine many of its files with one system call each. */
struct subtree_cursor {
	const struct subtree *tree;
	struct buf directory; /* private: of the previous file */
	int fd; /* private: of `directory`, or an error; INT_MIN before the first file */
};

void subtree_cursor_init(struct subtree_cursor *c, const struct subtree *subtree);
void subtree_cursor_release(struct subtree_cursor *c);

/* Like subtree_lstat and subtree_stat_regular. */
int subtree_cursor_lstat(struct subtree_cursor *c, const char *name, struct stat *st);
int subtree_cursor_stat_regular(struct subtree_cursor *c, const char *name, struct stat *st);

struct subtree_file {
	struct stat st; /* has at least the device, inode, mode, links, size, mtime and ctime */
	uint64_t birth_ns; /* wall time; 0 if the file system or the kernel does not report it */
};

/* Like subtree_cursor_stat_regular, but get the birth time too, in the same system call. */
int subtree_cursor_examine(struct subtree_cursor *c, const char *name, struct subtree_file *out);

#endif
