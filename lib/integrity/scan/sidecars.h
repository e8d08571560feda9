/*
 * A manifest, and the state that update and scrub keep beside it: files that no manifest lists.
 */
#ifndef INTEGRITY_SCAN_SIDECARS_H
#define INTEGRITY_SCAN_SIDECARS_H

#include <stdbool.h>
#include <sys/stat.h>

enum {
	OWN_FILES_MAX = 8 /* more than one manifest has, unless it has hard links */
};

struct own_files {
	struct {
		dev_t device;
		ino_t inode;
	} items[OWN_FILES_MAX]; /* private, as all of it */
	unsigned count;
};

/* What stands behind a manifest's name in that of its state. */
#define OWN_UPDATE_STATE ".update-state"
#define OWN_SCRUB_STATE ".scrub-state"

/* Adds a file, if it exists. */
void own_files_add(struct own_files *o, const char *path);

/* Adds what is open here, if it is a regular file. */
void own_files_add_open(struct own_files *o, int fd);

/* Adds a manifest with its state. */
void own_files_add_manifest(struct own_files *o, const char *manifest);

bool own_files_has(const struct own_files *o, const struct stat *st);

/*
 * Whether what --state names may be replaced: it is not there, empty, or begins with `head`. If
 * not, it says so.
 */
bool own_files_may_hold_state(const char *path, const char *head);

/*
 * The path of a file with `end` behind it, good from every folder (-C enters another one). The
 * caller frees it with mem_free.
 */
char *own_files_path(const char *path, const char *end);

/* Whether two paths lead to one file, or would once it is made. */
bool own_files_are_same(const char *a, const char *b);

#endif
