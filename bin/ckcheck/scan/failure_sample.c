/*
 * Counts failed files, and formats the first few names for a summary line.
 *
 * The text is limited to half of a log line. A name that does not fit ends the list early.
 */
#include "bin/ckcheck/scan/failure_sample.h"

#include <stdio.h>
#include <string.h>

#include "base/banned.h"

enum {
	NAMES_MAX = 5
};

void failure_sample_add(struct failure_sample *sample, const char *path)
{
	static const char more[] = " and more";
	const size_t used = strlen(sample->text), left = sizeof(sample->text) - used;
	const bool is_first = sample->count++ == 0;

	if (sample->is_full)
		return;
	/* The text needs room for the name, its separator of two bytes, and a later " and more". */
	sample->is_full = sample->count > NAMES_MAX || strlen(path) + 2 + sizeof(more) > left;
	if (!sample->is_full)
		(void)snprintf(sample->text + used, left, "%s%s", is_first ? ": " : ", ",
			       path); /* fits */
	else if (!is_first)
		memcpy(sample->text + used, more, sizeof(more));
}

const char *failure_sample_text(const struct failure_sample *sample)
{
	return sample->text;
}
