/*
 * A manifest, and the state that update and scrub keep beside it: files that no manifest lists.
 */
#ifndef INTEGRITY_SCAN_SIDECARS_H
#define INTEGRITY_SCAN_SIDECARS_H

#include <stdbool.h>
#include <sys/stat.h>

enum {
	SIDECARS_MAX = 8 /* more than one manifest has, unless it has hard links */
};

struct sidecars {
	struct {
		dev_t device;
		ino_t inode;
	} items[SIDECARS_MAX]; /* private, as all of it */
	unsigned count;
};

/* What stands behind a manifest's name in that of its state. */
#define SIDECAR_UPDATE_STATE ".update-state"
#define SIDECAR_SCRUB_STATE ".scrub-state"

/* Adds a file, if it exists. */
void sidecars_add(struct sidecars *o, const char *path);

/* Adds what is open here, if it is a regular file. */
void sidecars_add_fd(struct sidecars *o, int fd);

/* Adds a manifest with its state. */
void sidecars_add_manifest(struct sidecars *o, const char *manifest);

bool sidecars_has(const struct sidecars *o, const struct stat *st);

/*
 * Whether what --state names may be replaced: it is not there, empty, or begins with `head`. If
 * not, it says so.
 */
bool sidecars_may_hold_state(const char *path, const char *head);

/*
 * The path of a file with `end` behind it, good from every folder (-C enters another one). The
 * caller frees it with mem_free.
 */
char *sidecars_path(const char *path, const char *end);

/* Whether two paths lead to one file, or would once it is made. */
bool sidecars_are_same(const char *a, const char *b);

#endif
