/*
 * Collects the names of the first few failed files for a summary line, because their own rows may
 * have scrolled off the screen. Zero-initialize the struct before use.
 */
#ifndef INTEGRITY_SCAN_FAILURE_SAMPLE_H
#define INTEGRITY_SCAN_FAILURE_SAMPLE_H

#include <stdbool.h>

#include "base/buf.h"

struct failure_sample {
	struct buf text; /* private, like the other fields */
	unsigned count;
	bool is_full;
};

/* Add a copy of a name. At most five are kept, and fewer if they exceed half a log line. */
void failure_sample_add(struct failure_sample *n, const char *path);

/*
 * Return ": a, b", followed by " and more" if names were dropped, or "" if none were kept. The
 * string belongs to `n`.
 */
const char *failure_sample_text(const struct failure_sample *n);

void failure_sample_release(struct failure_sample *n);

#endif
