/*
 * Lists the ways in which a manifest may spell a directory: as the user typed it, as a canonical
 * absolute path, and as a canonical path relative to the current directory. This keeps a listed
 * file from being reported as new just because its directory was spelled differently.
 */
#ifndef CKCHECK_SCAN_PATH_ALIASES_H
#define CKCHECK_SCAN_PATH_ALIASES_H

#include <limits.h>
#include <stddef.h>

#include "base/span.h"

enum {
	PATH_ALIASES_MAX = 3
};

struct path_aliases {
	size_t count;
	/* [0] is as typed; "" is the current directory. */
	const char *directories[PATH_ALIASES_MAX];
	char real[PATH_MAX], name[2 * PATH_MAX]; /* private */
};

/*
 * Fill `aliases` with the spellings of `directory`, which must outlive `aliases`. Do not copy
 * `aliases`: it contains pointers into itself. The relative spelling is present only for the
 * current directory and those below it. If `directory` cannot be resolved, only the typed spelling
 * is present.
 */
void path_aliases_find(struct path_aliases *aliases, const char *directory);

/*
 * Return `path`, a file found below the directory, in spelling number `index` (0 to count - 1) and
 * without "./". `path` must start with the directory as typed. The result is valid until the next
 * call.
 */
struct span path_aliases_name(struct path_aliases *aliases, size_t index, const char *path);

/* Remembers a spelling of a directory beneath the current one. Zero it after a chdir. */
struct path_aliases_cache {
	size_t len; /* private, like prefix */
	char prefix[PATH_MAX];
};

/*
 * Return whether `name` lies beneath the current directory, which -C has given as `directory`, and
 * log an error if not. Only an absolute name or one with ".." can lie elsewhere: the links below
 * the current directory are not examined. The file need not exist.
 */
bool path_aliases_require_beneath(struct path_aliases_cache *cache, struct span name,
				  const char *directory);

#endif
