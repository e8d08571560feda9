/*
 * Splits a list of hosts into its entries, so that one file suits every tool.
 *
 * Each line is an entry, unless it is blank or its first word starts with '#'. CRLF line ends are
 * accepted. A byte order mark is dropped from the start of any line, since lists may have been
 * concatenated. The caller interprets an entry, including any later '#', which may be part of a URL
 * or a command. All results are views of the caller's text.
 */
#ifndef CODEC_HOST_LIST_H
#define CODEC_HOST_LIST_H

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"

struct host_list {
	uint64_t line; /* 1-based number of the line that was returned last */
	struct span rest; /* private */
};

/* Return a list that is positioned at the start of text. */
struct host_list host_list_of(struct span text);

/* Store the next entry, without surrounding white space, or return false at the end. */
bool host_list_next(struct host_list *list, struct span *entry_out);

/* Like host_list_next, but store any line untrimmed, for a caller that also reads comments. */
bool host_list_next_line(struct host_list *list, struct span *line_out);

/* Return whether a line is an entry, as opposed to a comment or a blank line. */
bool host_list_is_entry(struct span line);

#endif
