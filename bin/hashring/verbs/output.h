/*
 * Helpers for the hashring verbs that write files: build a file name from a pattern that contains
 * %n, and replace a file atomically.
 */
#ifndef HASHRING_VERBS_OUTPUT_H
#define HASHRING_VERBS_OUTPUT_H

#include "base/exit.h"
#include "base/span.h"

/* Return NULL if pattern contains %n, or else an error message for the option parser. */
const char *output_pattern_validate(const char *pattern);

/* Return pattern with each %n replaced by name. The caller frees the result with mem_free. */
char *output_path(const char *pattern, const char *name);

/* Atomically replace the contents of path with text. Failures are logged. */
enum exit_code output_replace(const char *path, struct span text);

#endif
