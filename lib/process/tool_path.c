/*
 * Locates another executable of this installation.
 *
 * This program's own location comes from /proc/self/exe.
 */
#include "process/tool_path.h"

#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/path.h"

#include "base/banned.h"

char *tool_path(const char *name)
{
	char own[PATH_MAX];
	ssize_t size = readlink("/proc/self/exe", own, sizeof(own) - 1);
	char *dir, *path;

	if (size > 0) {
		own[size] = '\0';
		dir = path_dir(own);
		path = path_join(span_str(dir), span_str(name));
		mem_free(dir);
		if (access(path, X_OK) == 0)
			return path;
		mem_free(path);
	}
	return mem_copy(name, strlen(name));
}
