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
	SPELLINGS_MAX = 3
};

struct spellings {
	size_t count;
	const char *folders[SPELLINGS_MAX]; /* the user's first; "" is the current one */
	char real[PATH_MAX], name[2 * PATH_MAX]; /* private */
};

/* s points to folder and into itself: keep the one, and do not copy the other. */
void spellings_find(struct spellings *s, const char *folder);

/*
 * The path of a file that was found in the folder, by spelling 0 to count - 1 and without "./". A
 * view until the next call.
 */
struct span spellings_name(struct spellings *s, size_t index, const char *path);

#endif
