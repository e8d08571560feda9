/*
 * Opens the place of a file that the processes of one host share: checks its folder and file
 * system, and whether the file existed before. An empty file PATH-made lies next to it. If only
 * PATH-made is there, the data was lost, and no new file is made unless the user asks for it.
 * PATH-made also carries the locks of storage/liveness_lock.
 */
#ifndef STORAGE_SHARED_FILE_H
#define STORAGE_SHARED_FILE_H

#include <stdbool.h>

#include "base/err.h"

/*
 * Finds the file, or makes it: for its owner, or for a group in a folder that the group shares
 * (mode 2770). -ENOENT: it is lost, unless may_replace; or its folder is missing, so that a
 * mistyped path does not open a second, empty file. -EMEDIUMTYPE: a network file system, whose
 * locks are not reliable. -EMLINK: the file has a second hard link, by which it would be another
 * store.
 */
int shared_file_find(const char *path, bool may_replace, struct err *err)
	__attribute__((warn_unused_result));

/*
 * The path with something behind it, as SQLite names the files that belong to this one: beside the
 * file that a link leads to. Freed with mem_free.
 */
char *shared_file_sibling_path(const char *path, const char *suffix);

/* The folders above path, as mkdir -p makes them, for the owner alone: for a path of our own. */
int shared_file_make_parents(const char *path, struct err *err) __attribute__((warn_unused_result));

/* Gives a damaged file and its log another name, which a warning says. */
int shared_file_set_aside(const char *path, struct err *err) __attribute__((warn_unused_result));

/* Notes that there is something in it now. */
int shared_file_create_marker(const char *path, struct err *err)
	__attribute__((warn_unused_result));

/* A descriptor of that note; -ENOENT: there is none yet. */
int shared_file_open_marker(const char *path) __attribute__((warn_unused_result));

#endif
