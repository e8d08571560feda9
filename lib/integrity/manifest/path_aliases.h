/*
 * A manifest may spell a folder in another way than the user does: from the root, or from the
 * current folder without links and dots.
 */
#ifndef INTEGRITY_MANIFEST_PATH_ALIASES_H
#define INTEGRITY_MANIFEST_PATH_ALIASES_H

#include <limits.h>
#include <stddef.h>

#include "base/span.h"

enum {
	PATH_ALIASES_MAX = 3
};

struct path_aliases {
	size_t count;
	const char *directories[PATH_ALIASES_MAX]; /* the user's first; "" is the current one */
	char real[PATH_MAX], name[2 * PATH_MAX]; /* private */
};

/* s points to folder and into itself: keep the one, and do not copy the other. */
void path_aliases_find(struct path_aliases *s, const char *directory);

/*
 * The path of a file that was found in the folder, by spelling 0 to count - 1 and without "./". A
 * view until the next call.
 */
struct span path_aliases_name(struct path_aliases *s, size_t index, const char *path);

#endif
