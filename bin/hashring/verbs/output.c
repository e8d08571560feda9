/*
 * Helpers for the hashring verbs that write files: substitute a name for %n in the pattern of an
 * output file name, and replace a file atomically.
 */
#include "bin/hashring/verbs/output.h"

#include <stddef.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/limit.h"
#include "os/fs/file.h"
#include "os/log.h"

#include "base/banned.h"

const char *output_pattern_validate(const char *pattern)
{
	return strstr(pattern, "%n") == NULL
		       ? "must contain %n, so that each file gets its own name"
		       : NULL;
}

char *output_path(const char *pattern, const char *name)
{
	struct buf path = BUF_INIT(LIMIT_CONFIG_BYTES);
	const char *at;

	for (; (at = strstr(pattern, "%n")) != NULL; pattern = at + 2) {
		buf_add(&path, span_of(pattern, (size_t)(at - pattern)));
		buf_add_str(&path, name);
	}
	buf_add_str(&path, pattern);
	return buf_detach(&path, NULL);
}

enum exit_code output_replace(const char *path, struct span text)
{
	struct err err;
	int r = file_write(path, text, &err);

	if (r < 0)
		log_error_cause(&err, "%s", path);
	return r < 0 ? exit_not_written(r) : EXIT_YES;
}
