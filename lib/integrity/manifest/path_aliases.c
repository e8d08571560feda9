/*
 * By realpath(3), of the folder and of the current one.
 */
#include "integrity/manifest/path_aliases.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/path.h"

#include "base/banned.h"

void spellings_find(struct spellings *s, const char *folder)
{
	char here[PATH_MAX];
	size_t size;

	s->count = 0;
	s->folders[s->count++] = folder;
	if (realpath(folder, s->real) == NULL || realpath(".", here) == NULL)
		return;
	s->folders[s->count++] = s->real;
	size = strcmp(here, "/") == 0 ? 0 : strlen(here);
	if (strncmp(s->real, here, size) == 0 && (s->real[size] == '/' || s->real[size] == '\0'))
		s->folders[s->count++] = s->real + size + (s->real[size] == '/');
}

struct span spellings_name(struct spellings *s, size_t index, const char *path)
{
	const char *folder = s->folders[index], *below = path;
	bool has_slash = folder[0] == '\0' || strcmp(folder, "/") == 0;

	if (index == 0)
		return path_plain(path);
	for (const char *given = s->folders[0]; *given != '\0' && *given == *below; given++)
		below++;
	below += strspn(below, "/");
	/* One that is cut off is longer than any name of a file. */
	(void)snprintf(s->name, sizeof(s->name), "%s%s%s", folder, has_slash ? "" : "/", below);
	return span_str(s->name);
}
