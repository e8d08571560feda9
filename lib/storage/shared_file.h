/*
 * Locates or creates a file that the processes of one host share, such as that of a local: store,
 * and checks that its directory and file system are suitable.
 *
 * A marker file, PATH-made, records that the shared file has existed. If only the marker is
 * present, the data was lost, and a new file is created only at the user's request. Processes also
 * place their liveness locks (storage/liveness_lock) on the marker file.
 */
#ifndef STORAGE_SHARED_FILE_H
#define STORAGE_SHARED_FILE_H

#include "base/err.h"

/*
 * Find the file, or create it with mode 600, or with mode 660 in a directory that a group shares
 * (mode 2770). With may_replace, a new file gets the owner and mode of the marker file, or else the
 * owner of the directory; only root can set the owner. Return 0, or:
 * - -ENOENT if the file was lost and may_replace is false, or if its directory is missing, so that
 *   a mistyped path does not create a second, empty store;
 * - -EMEDIUMTYPE if it is on a network file system, whose locks are unreliable;
 * - -EMLINK if it has a second hard link or is mounted without its directory, either of which would
 *   split the store;
 * - another negative errno.
 */
[[nodiscard]] int shared_file_find(const char *path, bool may_replace, struct err *err);

/*
 * Return the path with a suffix appended after following symbolic links, which is how SQLite names
 * its auxiliary files. A path that os/fs/safe_path refuses is not resolved. The caller frees the
 * result with mem_free.
 */
char *shared_file_sibling_path(const char *path, const char *suffix);

/*
 * Create the parent directories of path with mode 700, like mkdir -p. Use this only for paths that
 * the program chose itself.
 */
[[nodiscard]] int shared_file_make_parents(const char *path, struct err *err);

/*
 * Create a file with the mode of `model` and, if the caller is root, with its owner. Return a
 * descriptor that the caller closes, or a negative errno such as -EEXIST.
 */
[[nodiscard]] int shared_file_create_like(const char *path, const char *model);

/*
 * Return 1 if the file has contents but neither a marker file nor a WAL, as after a copy of the
 * file alone, and otherwise 0 or a negative errno. The marker file must be created before the first
 * write to the file.
 */
int shared_file_is_alone(const char *path);

/* Create the marker file unless it exists. Return 0 or a negative errno. */
[[nodiscard]] int shared_file_create_marker(const char *path, struct err *err);

/*
 * Open the marker file. Return a descriptor that the caller closes, or a negative errno such as
 * -ENOENT.
 */
[[nodiscard]] int shared_file_open_marker(const char *path);

/* Return whether it is certain that the file has never been created, as opposed to being lost. */
bool shared_file_is_new(const char *path);

#endif
