/*
 * Lets a test compare an error and its hint with one string.
 */
#ifndef UNIT_ERRORS_H
#define UNIT_ERRORS_H

#include <stdio.h>

#include "base/err.h"

/* Return the lines that os/log would print. The result is valid until the next call. */
static inline const char *error_lines(const struct err *err)
{
	static char lines[sizeof(*err) + sizeof("\nhint: ")];

	(void)snprintf(lines, sizeof(lines), "%s%s%s", err->text,
		       err->hint[0] == '\0' ? "" : "\nhint: ", err->hint);
	return lines;
}

#endif
