/*
 * The lines of "nodetool ring", by which Cassandra tells who owns which token.
 */
#ifndef CORE_RING_IMPORT_NODETOOL_H
#define CORE_RING_IMPORT_NODETOOL_H

#include "base/span.h"

struct nodetool_line {
	struct span address, rack, state, token;
};

/*
 * 1 when the line tells the owner of a token, 0 when it is something else, such as a heading, and
 * -EBADMSG when it begins with an address, which is then set, and cannot be understood.
 */
int nodetool_read_line(struct span line, struct nodetool_line *out);

#endif
