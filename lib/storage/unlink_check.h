/*
 * Checks that open files still have their names. If one was removed or replaced, other processes
 * open another file, and see nothing of the locks held here.
 *
 *	names_set(&n, paths);                right after they were opened
 *	if (names_check(&n, &err) < 0)        -ESTALE: one of them is gone
 */
#ifndef STORAGE_UNLINK_CHECK_H
#define STORAGE_UNLINK_CHECK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

enum {
	NAMES_MAX = 4
};

struct names {
	char *paths[NAMES_MAX];
	uint64_t files[NAMES_MAX]; /* their inodes */
	size_t count;
};

/* Takes over the paths, which NULL ends. */
void names_set(struct names *n, char *const *paths);
void names_release(struct names *n); /* a zeroed one is fine */

int names_check(const struct names *n, struct err *err) __attribute__((warn_unused_result));

/* From now on the descriptor of inotify can be read once a file is removed or replaced. */
void names_watch(const struct names *n, int inotify_fd);

/*
 * The folder above path that the system empties, now and then or when it starts. NULL: none that is
 * known, or the path is in a private folder there, as mktemp -d makes it, which is not meant to
 * last.
 */
const char *names_cleaned(const char *path);

/* Says so of a new file that has to last. */
void names_warn(const char *path);

#endif
