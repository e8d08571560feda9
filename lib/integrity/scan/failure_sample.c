/*
 * The text is limited to half of a log line. A name that does not fit ends the list early.
 */
#include "integrity/scan/failure_sample.h"

#include <string.h>

#include "base/limit.h"

#include "base/banned.h"

enum {
	NAMES_MAX = 5
};

void failure_sample_add(struct failure_sample *n, const char *path)
{
	static const char more[] = " and more";

	if (n->is_full)
		return;
	if (n->count == 0)
		buf_init(&n->text, LIMIT_LOG_LINE_BYTES / 2);
	n->is_full = n->count == NAMES_MAX || strlen(path) + 2 + sizeof(more) > buf_left(&n->text);
	if (n->is_full)
		buf_add_str(&n->text, n->count == 0 ? "" : more);
	else
		buf_addf(&n->text, "%s%s", n->count == 0 ? ": " : ", ", path);
	n->count++;
}

const char *failure_sample_text(const struct failure_sample *n)
{
	return n->text.size == 0 ? "" : n->text.data;
}

void failure_sample_release(struct failure_sample *n)
{
	buf_release(&n->text);
	n->count = 0;
	n->is_full = false;
}
