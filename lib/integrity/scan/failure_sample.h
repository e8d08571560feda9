/*
 * The first names of files that are not OK, for the line that sums them up: the lines of their own
 * may be far up the screen by then.
 */
#ifndef INTEGRITY_SCAN_FAILURE_SAMPLE_H
#define INTEGRITY_SCAN_FAILURE_SAMPLE_H

#include <stdbool.h>

#include "base/buf.h"

struct failure_sample {
	struct buf text; /* private, as the rest; zeroed at the start */
	unsigned count;
	bool is_full;
};

void failure_sample_add(struct failure_sample *n, const char *path);

/* ": a, b", with " and more" behind the fifth; "" where there is none. */
const char *failure_sample_text(const struct failure_sample *n);

void failure_sample_release(struct failure_sample *n);

#endif
