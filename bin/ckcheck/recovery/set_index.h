/*
 * Formats and parses index.tsv in an archive's recovery directory. The file has one line for each
 * PAR2 set: the name of the set's .par2 index file, a tab, and the base directory to which the
 * set's file names are relative.
 *
 * Users need the base directory to repair files without ckcheck, with `par2 -B`. ckcheck itself
 * uses index.tsv only as a hint, and ignores malformed lines. This module performs no I/O.
 */
#ifndef CKCHECK_RECOVERY_SET_INDEX_H
#define CKCHECK_RECOVERY_SET_INDEX_H

#include "base/buf.h"
#include "base/span.h"
#include "os/out.h"

#define SET_INDEX_FILE "index.tsv"

enum {
	LIMIT_SET_INDEX_BYTES = 256 << 20
};

/* Write the line for a set. `name` has no suffix, and `base` is as in struct recovery_set. */
void set_index_write(struct out *out, const char *name, const char *base);

/*
 * Parse a line without its newline. Set *name_out to a part of it, and replace the contents of
 * `base` with a value that satisfies member_packet_is_base. Return false if the line is malformed.
 */
bool set_index_parse(struct span line, struct span *name_out, struct buf *base);

#endif
