/*
 * Finds out from metadata alone which files an update must read.
 */
#ifndef INTEGRITY_UPDATE_SURVEY_H
#define INTEGRITY_UPDATE_SURVEY_H

#include "integrity/update/context.h"

/* Use stat(2) to mark each line as unchanged, to be read, or missing. */
void survey_listed_files(struct update *u);

#endif
