/*
 * Decides which entries of missing files `ckcheck update --delete` removes.
 *
 * A missing file may only have been moved. The update notices a move when it records the file under
 * its new name, but it cannot record a file that fails, cannot be read, or has a name that the
 * manifest cannot represent. Hence the invariant: unless the user asks for that removal, no entry
 * is removed while an unrecorded file could be its file.
 */
#ifndef CKCHECK_UPDATE_MISSING_H
#define CKCHECK_UPDATE_MISSING_H

#include "bin/ckcheck/update/context.h"

/*
 * Report the files that are still missing, and remove their entries where that is allowed. Call
 * this after all files have been judged.
 */
void missing_resolve(struct update *u);

#endif
