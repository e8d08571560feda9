/*
 * Finds out from metadata alone which files an update must read.
 */
#ifndef CKCHECK_UPDATE_SURVEY_H
#define CKCHECK_UPDATE_SURVEY_H

#include "bin/ckcheck/update/context.h"

/*
 * Apply -L, or its absence, to the archive. Return false, after logging, if entries would count as
 * missing although their files have not changed: links in a manifest from another tool, or links
 * that the last update followed. --force allows that.
 */
bool survey_choose_links(struct update *u);

/* Use stat(2) to mark each line as unchanged, to be read, or missing. */
void survey_listed_files(struct update *u);

#endif
