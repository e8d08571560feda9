/*
 * Parses the output of Cassandra's "nodetool ring", which lists the owner of each token.
 */
#ifndef CORE_RING_IMPORT_NODETOOL_H
#define CORE_RING_IMPORT_NODETOOL_H

#include "base/span.h"

struct nodetool_line {
	/* state is Normal, Joining, Leaving or Moving. token is not validated. */
	struct span address, rack, state, token;
};

/*
 * Parse one line into views of that line. Return:
 *
 * - 1 for a token line;
 * - 0 for any other line, such as a heading;
 * - -EBADMSG for a malformed line that starts with an address. out->address is then set.
 */
int nodetool_read_line(struct span line, struct nodetool_line *out);

#endif
