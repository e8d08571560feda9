/*
 * Checks that open files still have their names. If one was removed or replaced, other processes
 * open another file, and see nothing of the locks held here.
 *
 *	unlink_check_set(&n, paths);                right after they were opened
 *	if (unlink_check_verify(&n, &err) < 0)        -ESTALE: one of them is gone
 */
#ifndef STORAGE_UNLINK_CHECK_H
#define STORAGE_UNLINK_CHECK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

enum {
	UNLINK_CHECK_MAX = 4
};

struct unlink_check {
	char *paths[UNLINK_CHECK_MAX];
	uint64_t files[UNLINK_CHECK_MAX]; /* their inodes */
	size_t count;
};

/* Takes over the paths, which NULL ends. */
void unlink_check_set(struct unlink_check *n, char *const *paths);
void unlink_check_release(struct unlink_check *n); /* a zeroed one is fine */

int unlink_check_verify(const struct unlink_check *n, struct err *err)
	__attribute__((warn_unused_result));

/* From now on the descriptor of inotify can be read once a file is removed or replaced. */
void unlink_check_watch(const struct unlink_check *n, int inotify_fd);

/*
 * The folder above path that the system empties, now and then or when it starts. NULL: none that is
 * known, or the path is in a private folder there, as mktemp -d makes it, which is not meant to
 * last.
 */
const char *unlink_check_temporary_dir(const char *path);

/* Says so of a new file that has to last. */
void unlink_check_warn_temporary(const char *path);

#endif
