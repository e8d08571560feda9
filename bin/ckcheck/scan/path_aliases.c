/*
 * Lists the ways in which a manifest may spell the path of a directory: as the user typed it, as an
 * absolute path, and relative to the current directory.
 *
 * The last two spellings are derived from realpath(3) of the directory and of the current
 * directory.
 */
#include "bin/ckcheck/scan/path_aliases.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/path.h"
#include "os/log.h"

#include "base/banned.h"

/* Return the part of a canonical path below the current directory, or NULL if it is elsewhere. */
static const char *strip_current(const char *real)
{
	char here[PATH_MAX];
	size_t size;

	if (realpath(".", here) == NULL)
		return NULL;
	size = strcmp(here, "/") == 0 ? 0 : strlen(here);
	if (strncmp(real, here, size) != 0 || (real[size] != '/' && real[size] != '\0'))
		return NULL;
	return real + size + (real[size] == '/');
}

void path_aliases_find(struct path_aliases *aliases, const char *directory)
{
	aliases->count = 0;
	aliases->directories[aliases->count++] = directory;
	if (realpath(directory, aliases->real) == NULL)
		return;
	aliases->directories[aliases->count++] = aliases->real;
	aliases->directories[aliases->count] = strip_current(aliases->real);
	aliases->count += aliases->directories[aliases->count] != NULL;
}

struct span path_aliases_name(struct path_aliases *aliases, size_t index, const char *path)
{
	const char *directory = aliases->directories[index], *below = path;
	bool needs_slash = directory[0] != '\0' && strcmp(directory, "/") != 0;

	if (index == 0)
		return path_strip_dot(path);
	/* Skip the directory as it was typed, and the slashes that follow it. */
	for (const char *given = aliases->directories[0]; *given != '\0' && *given == *below;
	     given++)
		below++;
	below += strspn(below, "/");
	/* Truncation is harmless: such a result is longer than any valid path. */
	(void)snprintf(aliases->name, sizeof(aliases->name), "%s%s%s", directory,
		       needs_slash ? "/" : "", below);
	return span_str(aliases->name);
}

/* Return the length of the part of `name` that decides where it starts: "/", or up to a "..". */
static size_t anchor_length(struct span name)
{
	for (size_t end = name.len; end >= 2; end--)
		if (name.data[end - 1] == '.' && name.data[end - 2] == '.' &&
		    (end == 2 || name.data[end - 3] == '/') &&
		    (end == name.len || name.data[end] == '/'))
			return end;
	return span_starts(name, SPAN_LITERAL("/"));
}

static bool ends_component(struct span name, size_t end)
{
	return end == name.len || name.data[end] == '/' || name.data[end - 1] == '/';
}

bool path_aliases_require_beneath(struct path_aliases_cache *cache, struct span name,
				  const char *directory)
{
	size_t end = anchor_length(name); /* just past the last "..", or else the leading "/" */
	char real[PATH_MAX];

	if (end == 0)
		return true; /* the name is relative, and has no ".." */
	if (cache->len >= end && span_starts(name, span_of(cache->prefix, cache->len)) &&
	    ends_component(name, cache->len))
		return true; /* its prefix has already passed for an earlier name */
	/*
	 * Look for a prefix that includes the leading "/" or the last "..", and that resolves to
	 * the current directory or below it. Remember that prefix in the cache.
	 */
	for (cache->len = 0; end <= name.len && end < PATH_MAX; end++) {
		if (!ends_component(name, end))
			continue;
		memcpy(cache->prefix, name.data, end);
		cache->prefix[end] = '\0';
		if (realpath(cache->prefix, real) != NULL && strip_current(real) != NULL) {
			cache->len = end;
			return true;
		}
	}
	log_error_hint(LOG_TEXT("cannot use %.*s: it is outside %s, the directory of -C",
				(int)name.len, name.data, directory),
		       "create the manifest with relative names, as in 'ckcheck update -C / "
		       "MANIFEST home'");
	return false;
}
