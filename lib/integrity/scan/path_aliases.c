/*
 * The aliases are derived from realpath(3) of the directory and of the current directory.
 */
#include "integrity/scan/path_aliases.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/path.h"

#include "base/banned.h"

void path_aliases_find(struct path_aliases *s, const char *directory)
{
	char here[PATH_MAX];
	size_t size;

	s->count = 0;
	s->directories[s->count++] = directory;
	if (realpath(directory, s->real) == NULL || realpath(".", here) == NULL)
		return;
	s->directories[s->count++] = s->real;
	size = strcmp(here, "/") == 0 ? 0 : strlen(here);
	if (strncmp(s->real, here, size) == 0 && (s->real[size] == '/' || s->real[size] == '\0'))
		s->directories[s->count++] = s->real + size + (s->real[size] == '/');
}

struct span path_aliases_name(struct path_aliases *s, size_t index, const char *path)
{
	const char *directory = s->directories[index], *below = path;
	bool has_slash = directory[0] == '\0' || strcmp(directory, "/") == 0;

	if (index == 0)
		return path_strip_dot(path);
	for (const char *given = s->directories[0]; *given != '\0' && *given == *below; given++)
		below++;
	below += strspn(below, "/");
	/* Truncation is harmless: such a result is longer than any valid path. */
	(void)snprintf(s->name, sizeof(s->name), "%s%s%s", directory, has_slash ? "" : "/", below);
	return span_str(s->name);
}
