/*
 * Files that a verb writes: their names, and replacing one at once.
 */
#ifndef HASHRING_OUTPUT_H
#define HASHRING_OUTPUT_H

#include "base/exit.h"
#include "base/span.h"

/* For the option tables: why a pattern is wrong; NULL: it is not. */
const char *output_pattern_validate(const char *pattern);

/* The pattern with `name` in place of each %n; freed with mem_free. */
char *output_path(const char *pattern, const char *name);

/* Gives the file a new text in one step. Says what is wrong. */
enum exit_code output_replace(const char *path, struct span text);

#endif
