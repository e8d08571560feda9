/*
 * ckcheck scrub: rereads the files of a manifest to detect bit rot. A run can be limited to some of
 * the files, the least recently verified first.
 */
#ifndef CKCHECK_VERBS_SCRUB_H
#define CKCHECK_VERBS_SCRUB_H

#include "cli/opt.h"

extern const struct opt_verb scrub_verb;

#endif
