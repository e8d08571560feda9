/*
 * Gives `ckcheck fetch` access to the files in a "place", which is the destination directory or a
 * local source directory. File names are relative to that directory, and no symbolic link inside it
 * is followed.
 *
 * The functions are thread-safe. They return a descriptor or 0 on success, and otherwise a negative
 * errno as described in scan/subtree.h.
 */
#ifndef CKCHECK_FETCH_PLACE_H
#define CKCHECK_FETCH_PLACE_H

#include <sys/stat.h>

#include "bin/ckcheck/repair/directory_batch.h"
#include "bin/ckcheck/scan/subtree.h"

struct fetch_place {
	const char *path; /* borrowed */
	mode_t umask; /* of the process */
	struct subtree tree;
	struct directory_batch *directories; /* those that have received files */
};

/* Open an existing directory, before threads start. Call place_release even after a failure. */
[[nodiscard]] int place_open(struct fetch_place *p, const char *path);
void place_release(struct fetch_place *p);

/* Return the path of `name` in p->tree. The caller frees it. */
char *place_path(const struct fetch_place *p, const char *name);

/* Like subtree_lstat and subtree_open_regular. */
int place_lstat(const struct fetch_place *p, const char *name, struct stat *st);
int place_open_regular(const struct fetch_place *p, const char *name, struct stat *st);

/* Open the directory that holds `name`, for reading. */
int place_open_parent(const struct fetch_place *p, const char *name);

/*
 * Like place_open_parent, but create missing directories, without a sync. They get the permissions
 * of their counterparts in `model`, or 0777 if that is NULL, plus 0700, less the umask.
 */
int place_make_parent(const struct fetch_place *p, const char *name,
		      const struct fetch_place *model);

/*
 * Return -EPERM if another user may have planted (os/fs/permissions.h) the place itself or a
 * directory above it, and otherwise 0.
 */
[[nodiscard]] int place_check_ancestors(const struct fetch_place *p, struct err *err);

/* Lets one thread skip the directories that place_check_name has just checked. */
struct place_check {
	struct stat st; /* of the latest name, if the call succeeded */
	const char *passed; /* private: a name whose directories need no further check */
	int dir_fd; /* private: the directory that holds `passed`, or negative */
};

void place_check_init(struct place_check *check);
void place_check_release(struct place_check *check);

/*
 * Check each component of `name`, and store the status of the last one in check->st. Return 0,
 * -EPERM if another user may have planted a component, or the error from examining one, such as
 * -ENOENT. `name` must remain valid for as long as `check` is used.
 */
[[nodiscard]] int place_check_name(const struct fetch_place *p, const char *name,
				   struct place_check *check, struct err *err);

/* Sync the directories that lead to `name`, including the place itself. */
int place_sync_parents(const struct fetch_place *p, const char *name);

#endif
