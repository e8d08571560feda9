/*
 * Reduces a file name to a form that its spellings on other systems share. A name in a manifest may
 * differ from that of its file in these ways:
 *
 * - by blanks or invisible characters that an editor has left at the end of the line;
 * - by being in Windows code page 1252 instead of UTF-8;
 * - in letter case, which Windows and macOS ignore;
 * - in Unicode normalization.
 */
#ifndef CKCHECK_SCAN_NAME_FOLD_H
#define CKCHECK_SCAN_NAME_FOLD_H

#include "base/buf.h"
#include "base/span.h"

/* Append the folded form of `name` to `out`. No file is accessed. */
void name_fold_add(struct buf *out, struct span name);

/* Replace the contents of `out` with the folded form of `name`, and return them. */
struct span name_fold(struct span name, struct buf *out);

#endif
