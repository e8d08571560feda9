/*
 * Operations on directory trees that start from a descriptor and never follow a symbolic link.
 */
#ifndef TPC_COORD_PARTICIPANT_FILE_FILE_TREE_H
#define TPC_COORD_PARTICIPANT_FILE_FILE_TREE_H

#include "base/span.h"

enum {
	FILE_TREE_DEPTH_MAX = 100 /* bounds the recursion, and the number of open descriptors */
};

/* Open the subdirectory `name` for reading. Return a descriptor or a negative errno. */
[[nodiscard]] int file_tree_open(int dir_fd, const char *name);

/*
 * Open the directory that contains `path`, a relative path without "..". Return a new descriptor,
 * which is open for reading, or a negative errno.
 */
[[nodiscard]] int file_tree_open_parent(int dir_fd, const char *path);

typedef int file_tree_fn(void *arg, int dir_fd, const char *name);

/*
 * Call fn for each entry of a directory except "." and "..", until it returns a negative errno
 * instead of 0. Return 0, that errno, or the error of reading the directory.
 */
[[nodiscard]] int file_tree_each(int dir_fd, file_tree_fn *fn, void *arg);

#endif
