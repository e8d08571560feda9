/*
 * Recognizes, for `ckcheck update`, a snapshot that was taken of a damaged file before its repair.
 * The listed file is intact again, so only the version that the repair has saved shows the damage.
 */
#ifndef CKCHECK_UPDATE_REPLACED_H
#define CKCHECK_UPDATE_REPLACED_H

#include "bin/ckcheck/update/context.h"

/*
 * If a file has the mtime of an entry, but the contents of a version of it that a repair
 * has replaced, return the record of that entry, or else ARCHIVE_NONE. Saved versions
 * that cannot be read are ignored, and at most 32 of one size and mtime are compared.
 */
uint32_t replaced_find_record(struct update *u, const struct difference *d);

#endif
