/*
 * Counts failed files, and collects the first few names for a summary line, because their own rows
 * may have scrolled off the screen. Zero-initialize the struct before use.
 */
#ifndef CKCHECK_SCAN_FAILURE_SAMPLE_H
#define CKCHECK_SCAN_FAILURE_SAMPLE_H

#include <stdint.h>

#include "base/limit.h"

struct failure_sample {
	uint64_t count; /* of all names that were added */
	char text[LIMIT_LOG_LINE_BYTES / 2]; /* private, like is_full */
	bool is_full;
};

/* Add a copy of a name. At most five are kept, and fewer if they exceed half a log line. */
void failure_sample_add(struct failure_sample *sample, const char *path);

/*
 * Return ": a, b", followed by " and more" if names were dropped, or "" if none were kept. The
 * string belongs to `sample`.
 */
const char *failure_sample_text(const struct failure_sample *sample);

#endif
