/*
 * Locates or creates a file that the processes of one host share, and checks that its directory and
 * file system are suitable.
 *
 * A marker file, PATH-made, records that the file has existed. If only the marker is present, the
 * data was lost, and a new file is created only at the user's request. The marker also carries the
 * locks of storage/liveness_lock.
 */
#ifndef STORAGE_SHARED_FILE_H
#define STORAGE_SHARED_FILE_H

#include <stdbool.h>

#include "base/err.h"

/*
 * Find the file, or create it with mode 600, or with mode 660 in a directory that a group shares
 * (mode 2770). Return 0, or:
 * - -ENOENT if the file was lost and may_replace is false, or if its directory is missing, so that
 *   a mistyped path does not create a second, empty store;
 * - -EMEDIUMTYPE if it is on a network file system, whose locks are unreliable;
 * - -EMLINK if it has a second hard link or is mounted without its directory, either of which would
 *   split the store;
 * - another negative errno.
 */
int shared_file_find(const char *path, bool may_replace, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Return the path with a suffix appended after following symbolic links, which is how SQLite names
 * its auxiliary files. The caller frees the result with mem_free.
 */
char *shared_file_sibling_path(const char *path, const char *suffix);

/*
 * Create the parent directories of path with mode 700, like mkdir -p. Use this only for paths that
 * the program chose itself.
 */
int shared_file_make_parents(const char *path, struct err *err) __attribute__((warn_unused_result));

/*
 * Rename a corrupt file with its WAL and WAL index, and warn with the new name. Return 0 or
 * a negative errno. The caller must then create the new file, which the warning announces. Unless
 * aside_out is NULL, it receives the new name, which the caller frees with mem_free.
 */
int shared_file_set_aside(const char *path, char **aside_out, struct err *err)
	__attribute__((warn_unused_result));

/* Create the marker file unless it exists. Return 0 or a negative errno. */
int shared_file_create_marker(const char *path, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Open the marker file. Return a descriptor that the caller closes, or a negative errno such as
 * -ENOENT.
 */
int shared_file_open_marker(const char *path) __attribute__((warn_unused_result));

#endif
