/*
 * The first names of files that are not OK, for the line that sums them up: the lines of their own
 * may be far up the screen by then.
 */
#ifndef INTEGRITY_SCAN_FAILURE_SAMPLE_H
#define INTEGRITY_SCAN_FAILURE_SAMPLE_H

#include <stdbool.h>

#include "base/buf.h"

struct first_names {
	struct buf text; /* private, as the rest; zeroed at the start */
	unsigned count;
	bool is_full;
};

void first_names_add(struct first_names *n, const char *path);

/* ": a, b", with " and more" behind the fifth; "" where there is none. */
const char *first_names_text(const struct first_names *n);

void first_names_release(struct first_names *n);

#endif
