/*
 * Detects that restoring one file has overwritten another on a disk that ignores case.
 *
 * Twins are listed names that differ only in ASCII case, of which at least one is to be restored.
 */
#ifndef ENGINE_CKCHECK_SCRUB_CASE_TWINS_H
#define ENGINE_CKCHECK_SCRUB_CASE_TWINS_H

#include "engine/ckcheck/scrub/context.h"

/*
 * Before the targets are restored, find their twins and add the intact ones to the selection.
 * Return an array, which the caller frees, with the name of a twin or NULL for each line.
 */
const char **case_twins_find(struct scrub *s);

/* Afterwards, reread the twins that count as intact, and report those that no longer are. */
void case_twins_recheck(struct scrub *s, const char *const *twins);

#endif
